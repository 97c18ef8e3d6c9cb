import { assert } from '@holdfast/io';
import type { RaftCore } from './core.ts';
import { type Message, MessageKind } from './message.ts';
import type { Progress } from './progress.ts';
import type { ReadRound, ReadWaiter } from './read-index.ts';

/** A read of this node. The next Ready serves all waiting reads with one round or message. */
export function readIndex(core: RaftCore, token: number): void {
  if (core.reads.size >= core.settings.readsWaitingMax || (core.role !== 'leader' && core.leader === 0)) {
    core.readsDropped.push(token);
  } else {
    core.reads.add(0, token);
  }
}

/** Whether the next Ready could process a read. */
export function readsDue(core: RaftCore): boolean {
  return core.reads.waiting.length > 0 && (core.role !== 'leader' || core.ownTermCommitted);
}

/** Serves or forwards the waiting reads. Called when a Ready is created. */
export function sendReads(core: RaftCore): void {
  if (core.role === 'leader') beginRound(core);
  else forwardReads(core);
}

/**
 * Thesis 6.4. The commit index of a new leader may be behind earlier reads until an entry of its own term is committed,
 * and `readsDue` waits for that. Then a quorum must confirm that there is no other leader.
 */
function beginRound(core: RaftCore): void {
  const { log, reads, settings, membership } = core;
  if (leaseHolds(core)) {
    // Existing rounds stay: only the responses of a quorum may confirm them and extend the lease.
    for (const waiter of reads.takeWaiting()) answer(core, waiter, log.commit);
    return;
  }
  const sequence = openRound(core);
  for (const peer of membership.peers) {
    if (peer.learner || peer.id === settings.id) continue;
    const kind = MessageKind.heartbeatRequest;
    const commit = Math.min(peer.match, log.commit);
    core.messages.push(core.message(kind, peer.id, core.term, 0, 0, false, 0, sequence, commit));
  }
  completeRounds(core, reads.takeConfirmed(membership.reached('readRound')));
}

/** Begins a round, which this node itself confirms. With lease reads, every heartbeat is a round. */
export function openRound(core: RaftCore): number {
  const { reads, settings, membership } = core;
  const sentMs = settings.lease === undefined ? 0 : settings.lease.nowMs();
  const { sequence } = reads.openRound(core.log.commit, sentMs);
  if (membership.self !== undefined) membership.self.readRound = sequence;
  return sequence;
}

/** `peer` has responded to a heartbeat of round `sequence`, which also confirms all earlier ones. */
export function confirmReads(core: RaftCore, peer: Progress, sequence: number): void {
  const { reads } = core;
  assert(sequence <= reads.sequence, 'a response follows its request');
  if (sequence <= peer.readRound) return;
  peer.readRound = sequence;
  confirmRounds(core);
}

/**
 * Serves the reads of rounds that a quorum has confirmed. Must be called after a confirmation, and after a
 * configuration change that reduces the quorum, because no further response may follow.
 */
export function confirmRounds(core: RaftCore): void {
  const { reads, membership } = core;
  if (reads.rounds.length > 0) completeRounds(core, reads.takeConfirmed(membership.reached('readRound')));
}

function completeRounds(core: RaftCore, rounds: readonly ReadRound[]): void {
  for (const round of rounds) {
    core.leaseStartMs = Math.max(core.leaseStartMs, round.sentMs);
    for (const waiter of round.waiters) answer(core, waiter, round.index);
  }
}

function answer(core: RaftCore, waiter: ReadWaiter, index: number): void {
  if (waiter.from === 0) {
    core.readStates.push({ token: waiter.token, index });
  } else {
    const kind = MessageKind.readIndexResponse;
    core.messages.push(core.message(kind, waiter.from, core.term, index, 0, false, 0, waiter.token));
    // The reader waits until it has applied `index`, and may not know yet that it is committed.
    core.noticesDue = true;
    core.appendsDue = true;
  }
}

/**
 * Thesis 6.4.1. Nodes that confirmed a round grant no vote for a whole election timeout after it was sent, so until
 * then there is no other leader. The exception is a node that got `timeoutNow`.
 */
function leaseHolds(core: RaftCore): boolean {
  const { lease } = core.settings;
  if (lease === undefined || core.leaseBroken || core.leaseStartMs === 0) return false;
  return lease.nowMs() - core.leaseStartMs < lease.durationMs;
}

/** A follower or learner forwards all its reads to the leader in one message. */
function forwardReads(core: RaftCore): void {
  if (core.leader === 0) return core.reads.clear(core.readsDropped);
  const { batch } = core.reads.forward(core.now);
  const kind = MessageKind.readIndexRequest;
  core.messages.push(core.message(kind, core.leader, core.term, 0, 0, false, 0, batch));
}

export function handleReadIndexRequest(core: RaftCore, message: Message): void {
  if (core.role === 'leader' && core.reads.size < core.settings.readsWaitingMax) {
    core.reads.add(message.from, message.context);
    return;
  }
  const kind = MessageKind.readIndexResponse;
  core.messages.push(core.message(kind, message.from, core.term, 0, 0, true, 0, message.context));
}

export function handleReadIndexResponse(core: RaftCore, message: Message): void {
  const reads = core.reads.takeForwarded(message.context);
  if (reads === undefined) return;
  for (const token of reads.tokens) {
    if (message.reject) core.readsDropped.push(token);
    else core.readStates.push({ token, index: message.index });
  }
}
