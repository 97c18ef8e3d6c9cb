import { assert, type NodeId, unreachable } from '@holdfast/io';
import type { RaftCore } from './core.ts';
import { type Message, MessageKind } from './message.ts';
import { becomeLeader } from './replication.ts';
import { becomeFollower, isSticky, resetElectionTimer, resetRole } from './role.ts';

/** Whether this node could lead: it votes, has the configuration and a complete log, and `mayLead` allows it. */
export function mayCampaign(core: RaftCore): boolean {
  return (
    core.role !== 'leader' &&
    core.membership.selfVotes &&
    core.log.snapshot === undefined &&
    !core.log.confChangeUnapplied &&
    core.settings.mayLead()
  );
}

/** Starts a campaign if this node may, with a pre-vote first if that is enabled. Returns whether it began. */
export function campaign(core: RaftCore): boolean {
  if (!mayCampaign(core)) return false;
  // With lease reads, this node's own vote is promised to the last leader, too.
  if (core.settings.lease !== undefined && core.now < core.stickyUntil) return false;
  if (core.settings.preVote) startPreVote(core);
  else startElection(core, false);
  return true;
}

/** Thesis 9.6: checks whether an election could be won, without changing any terms. */
function startPreVote(core: RaftCore): void {
  resetRole(core, core.term);
  core.role = 'pre-candidate';
  core.leader = 0;
  core.stickyUntil = 0;
  for (const peer of core.membership.peers) {
    if (!peer.learner && peer.id !== core.settings.id) requestPreVote(core, peer.id);
  }
  recordVote(core, core.settings.id, true);
}

function requestPreVote(core: RaftCore, to: NodeId): void {
  const { log, term } = core;
  const kind = MessageKind.preVoteRequest;
  core.messages.push(core.message(kind, to, term + 1, log.last, log.lastTerm, false, log.commitTerm, 0));
}

/**
 * Paper 5.2. The own vote counts when it is durable (`ownVoteDurable`), and the requests leave no earlier.
 * @param byTransfer the leader has requested it, so voters must not reject it for the sake of that leader (thesis
 * 4.2.3).
 */
export function startElection(core: RaftCore, byTransfer: boolean): void {
  assert(core.role !== 'leader', 'a leader does not campaign');
  resetRole(core, core.term + 1);
  const { log, term, settings } = core;
  core.role = 'candidate';
  core.leader = 0;
  core.stickyUntil = 0;
  core.vote = settings.id;
  core.campaignByTransfer = byTransfer;
  const kind = MessageKind.voteRequest;
  const context = byTransfer ? 1 : 0;
  for (const peer of core.membership.peers) {
    if (peer.learner || peer.id === settings.id) continue;
    const request = core.message(kind, peer.id, term, log.last, log.lastTerm, false, log.commitTerm, context);
    core.messagesAfterPersist.push(request);
  }
}

/**
 * Without a configuration, only the first replica of a node votes: it has acknowledged nothing, as its empty log says.
 * After a removal, the log is deleted and no longer shows what the node has acknowledged, so a later replica waits for
 * its first snapshot.
 */
function mayVote({ membership, settings }: RaftCore): boolean {
  const hasConf = membership.conf.voters.length > 0;
  return hasConf || settings.isFirstReplica;
}

/** Storage has the hard state of `term`, in which this node campaigned. */
export function ownVoteDurable(core: RaftCore, term: number): void {
  if (!waitsForOwnVote(core) || core.term !== term) return;
  core.electionStart = core.now;
  recordVote(core, core.settings.id, true);
}

/**
 * Whether the requests of this candidate have not left yet. Its timeout begins when they do: with a slow disk, each campaign
 * would otherwise end before its votes arrive.
 */
export function waitsForOwnVote({ role, votes, settings }: RaftCore): boolean {
  return role === 'candidate' && !votes.has(settings.id);
}

function recordVote(core: RaftCore, from: NodeId, granted: boolean): void {
  if (!core.membership.isVoter(from) || core.votes.has(from)) return;
  core.votes.set(from, granted);
  const result = core.membership.tally(core.votes);
  switch (result) {
    case 'won':
      if (core.role === 'pre-candidate') startElection(core, false);
      else becomeLeader(core);
      break;
    case 'lost':
      becomeFollower(core, core.term, 0);
      break;
    case 'pending':
      break;
    default:
      unreachable(result);
  }
}

/**
 * Votes have the sender's commit index and its term. If the own log agrees there, that index is committed here too.
 * This matters when the others cannot lead any more: a removed node may have the longest log, while the remaining one
 * still believes that it needs that node's vote.
 */
function learnCommit(core: RaftCore, commit: number, commitTerm: number): void {
  const { log } = core;
  if (core.role === 'leader' || commit <= log.commit || log.term(commit) !== commitTerm) return;
  log.commitTo(commit);
  if (core.role === 'follower' || !log.confChangeUnapplied) return;
  // The configuration of this campaign is outdated. The next one follows when the change is applied.
  becomeFollower(core, core.term, 0);
  core.electionTimeout = 0;
}

export function handlePreVoteResponse(core: RaftCore, message: Message): void {
  learnCommit(core, message.commit, message.logTerm);
  if (core.role !== 'pre-candidate') return;
  // A grant has the requested term. Any other term belongs to an older request.
  if (!message.reject && message.term !== core.term + 1) return;
  recordVote(core, message.from, !message.reject);
}

export function handleVoteResponse(core: RaftCore, message: Message): void {
  learnCommit(core, message.commit, message.logTerm);
  if (core.role === 'candidate') recordVote(core, message.from, !message.reject);
}

/**
 * `message.term` is the current term. With lease reads, the promise to the last leader outlives its term: another
 * message may have brought this term, and its candidate must wait like one of a later term.
 */
export function handleVoteRequest(core: RaftCore, message: Message): void {
  learnCommit(core, message.commit, message.rejectHint);
  const { log } = core;
  const promised = isSticky(core) && message.context !== 1;
  const free = core.vote === message.from || (core.vote === 0 && core.leader === 0 && !promised);
  const granted = free && mayVote(core) && log.upToDate(message.logTerm, message.index);
  if (granted) {
    if (core.role === 'pre-candidate') becomeFollower(core, core.term, 0);
    core.vote = message.from;
    resetElectionTimer(core);
  }
  const kind = MessageKind.voteResponse;
  const response = core.message(kind, message.from, core.term, message.index, log.commitTerm, !granted, 0, 0);
  core.messagesAfterPersist.push(response);
}

/** A grant promises nothing: it leaves at once and changes neither term nor vote. */
export function handlePreVoteRequest(core: RaftCore, message: Message): void {
  learnCommit(core, message.commit, message.rejectHint);
  const { log } = core;
  const free =
    message.term > core.term || core.vote === message.from || (core.vote === 0 && core.leader === 0);
  let granted = free && mayVote(core) && log.upToDate(message.logTerm, message.index);
  if (core.role === 'pre-candidate' && message.term === core.term + 1) {
    if (granted) granted = givesWay(core, message);
    if (granted) becomeFollower(core, core.term, 0);
    else requestPreVote(core, message.from);
  }
  const kind = MessageKind.preVoteResponse;
  const term = granted ? message.term : core.term;
  core.messages.push(core.message(kind, message.from, term, message.index, log.commitTerm, !granted, 0, 0));
}

/**
 * Two nodes lost the same leader at the same time (ADR 0009). If both continued, both would vote for themselves, and the
 * group would wait for a random timeout. So the one with the worse log, or the greater id, gives way. The other one
 * sends its request again, because the first may have arrived while the rival still had a leader.
 */
function givesWay(core: RaftCore, message: Message): boolean {
  const { log, settings } = core;
  const equalLogs = message.logTerm === log.lastTerm && message.index === log.last;
  return !equalLogs || message.from < settings.id;
}

/**
 * Evidence that `node` is gone, such as a closed connection (ADR 0009). If it led, this node campaigns at once. Peers with
 * the same evidence grant the pre-vote; the others keep the leader, whose next message ends a false alarm. Not with
 * lease reads, where the leader relies on the whole timeout. A node without a vote only allows the others to campaign:
 * it cannot send requests, so nothing would end a false alarm in a sleeping group.
 */
export function leaderUnreachable(core: RaftCore, node: NodeId): void {
  if (core.role !== 'follower' || core.leader !== node || core.settings.lease !== undefined) return;
  core.stickyUntil = 0;
  if (!core.membership.selfVotes) return;
  core.leader = 0;
  core.quiet = false;
  // While a configuration change must still be applied, every tick tries again.
  if (core.settings.preVote && !campaign(core)) core.electionTimeout = 0;
}
