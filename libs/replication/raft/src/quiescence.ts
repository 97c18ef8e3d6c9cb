import type { NodeId } from '@holdfast/io';
import { type RaftCore } from './core.ts';
import { type Message, MessageKind } from './message.ts';
import { resetElectionTimer } from './role.ts';

/**
 * An idle group sleeps: no heartbeats, no ticks. Safety does not depend on it, because a sleeping replica only sees
 * less time pass. A message, a request, evidence that the leader is gone, or `wake` ends the sleep.
 *
 * The leader may start it when a majority responds, all members have all entries and know that they are committed, and
 * nothing is in progress. Members that are away do not keep the others awake: with thousands of groups, the heartbeats
 * after the loss of one node would cost more than the work of the others. Returns whether it did.
 */
export function quiesce(core: RaftCore, isAway: (node: NodeId) => boolean): boolean {
  if (!mayQuiesce(core, isAway)) return false;
  const { log, membership } = core;
  for (const peer of membership.peers) {
    if (peer.id === core.settings.id || isAway(peer.id)) continue;
    const kind = MessageKind.heartbeatRequest;
    core.messages.push(core.message(kind, peer.id, core.term, log.last, log.lastTerm, true, 0, 0));
  }
  core.quiet = true;
  return true;
}

function mayQuiesce(core: RaftCore, isAway: (node: NodeId) => boolean): boolean {
  const { log, membership, settings } = core;
  if (core.role !== 'leader' || core.transferee !== 0 || core.stepDownAt > 0 || membership.joint)
    return false;
  if (settings.lease !== undefined || core.reads.size > 0 || log.applied < log.last) return false;
  if (core.now - membership.reached('heardAt') >= settings.electionTicks) return false;
  for (const peer of membership.peers) {
    if (peer.id !== settings.id && isAway(peer.id)) continue;
    if (peer.match < log.last) return false;
    if (peer.id === settings.id) continue;
    if (peer.commit < log.last || core.now - peer.heardAt >= settings.electionTicks) return false;
  }
  return true;
}

/**
 * The leader requests to sleep. A follower with exactly the leader's log sleeps too, without a response. Any other
 * follower responds as usual, which wakes the leader. Returns whether it sleeps.
 */
export function followToSleep(core: RaftCore, message: Message): boolean {
  const { log } = core;
  core.quiet =
    log.last === message.index &&
    log.lastTerm === message.logTerm &&
    log.commit === log.last &&
    log.stable === log.last &&
    core.reads.size === 0;
  // It has everything, although it may have received no append since its start.
  if (core.quiet) core.missedUpTo = Math.min(core.missedUpTo, log.commit);
  return core.quiet;
}

/** Time passes again. A leader informs the others with the next tick. */
export function wake(core: RaftCore): void {
  if (!core.quiet) return;
  core.quiet = false;
  if (core.role === 'leader') core.nextHeartbeat = core.now;
  else resetElectionTimer(core);
}
