import { type RaftCore } from './core.ts';
import { campaign, waitsForOwnVote } from './election.ts';
import { sendHeartbeats } from './replication.ts';
import { becomeFollower } from './role.ts';
import { resign } from './transfer.ts';

/** A unit of time has passed. */
export function tick(core: RaftCore): void {
  if (core.quiet) return;
  core.now++;
  if (core.role === 'leader') tickLeader(core);
  else tickFollower(core);
}

function tickFollower(core: RaftCore): void {
  core.reads.expireForwarded(core.now - core.settings.electionTicks, core.readsDropped);
  if (waitsForOwnVote(core)) return;
  // When it may not campaign yet, every tick tries again.
  if (core.now - core.electionStart < core.electionTimeout || campaign(core)) return;
  // A campaign would have ended its belief in a leader that has gone silent.
  if (!core.settings.mayLead()) core.leader = 0;
}

function tickLeader(core: RaftCore): void {
  const { membership, settings } = core;
  if (membership.self !== undefined) membership.self.heardAt = core.now;
  if (settings.checkQuorum && core.now - membership.reached('heardAt') >= settings.electionTicks) {
    // A majority may have another leader by now: serve no reads that could be stale (thesis 6.2). If the others were only
    // slow, they answer the pre-vote as soon as they can.
    becomeFollower(core, core.term, 0);
    core.electionTimeout = 0;
    return;
  }
  if (core.stepDownAt > 0 && core.now >= core.stepDownDeadline) return resign(core);
  if (core.transferee !== 0 && core.now >= core.transferDeadline) core.transferee = 0;
  if (core.now >= core.nextHeartbeat) sendHeartbeats(core);
}
