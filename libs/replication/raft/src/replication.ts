import { assert, EMPTY_BYTES, type NodeId } from '@holdfast/io';
import { NEEDS_SNAPSHOT, type RaftCore } from './core.ts';
import { ENTRY_OVERHEAD_BYTES } from './log.ts';
import { type Entry, EntryKind, type Message, MessageKind } from './message.ts';
import type { Progress } from './progress.ts';
import { confirmReads, openRound } from './reads.ts';
import { resetRole } from './role.ts';
import { continueTransfer, resign } from './transfer.ts';

const NO_OP: readonly Uint8Array[] = [EMPTY_BYTES];

/** A quorum has voted for this node. The term begins with a no-op, so that earlier entries can commit (paper 8). */
export function becomeLeader(core: RaftCore): void {
  assert(core.role === 'candidate', 'only a candidate is elected');
  const { log, membership } = core;
  resetRole(core, core.term);
  core.role = 'leader';
  core.leader = core.settings.id;
  core.stickyUntil = 0;
  core.pendingConf = log.last;
  core.termStart = log.last + 1;
  for (const peer of membership.peers) peer.reset(log.last + 1, core.now);
  membership.self?.becomeReplicate();
  core.nextHeartbeat = core.now + core.settings.heartbeatTicks; // The appends of the no-op serve as the first heartbeats.
  appendEntries(core, NO_OP, EntryKind.normal);
}

/** Appends to the own log. The next Ready sends all new entries together. */
export function appendEntries(core: RaftCore, datas: readonly Uint8Array[], kind: EntryKind): void {
  const { log, term } = core;
  let bytes = 0;
  for (let i = 0; i < datas.length; i++) {
    const data = datas[i];
    bytes += data.length + ENTRY_OVERHEAD_BYTES;
    const entry: Entry = { term, index: log.last + 1, kind, data };
    log.append(entry);
  }
  core.uncommitted.add(log.last, bytes);
  core.appendsDue = true;
}

/** Durable entries now count as this node's own copy (thesis 10.2.1: disk and network in parallel). */
export function ownCopyDurable(core: RaftCore): void {
  const { self } = core.membership;
  if (core.role !== 'leader' || self === undefined) return;
  if (self.acknowledge(core.log.stable)) advanceCommit(core);
}

/** Commits entries that a quorum has, if the last one is of this term (paper 5.4.2). */
export function advanceCommit(core: RaftCore): void {
  const { log, membership } = core;
  const reached = Math.min(membership.reached('match'), log.last);
  if (reached <= log.commit) return;
  if (log.term(reached) !== core.term) return;
  log.commitTo(reached);
  core.uncommitted.freeTo(reached);
  core.appendsDue = true;
}

/** Creates the append messages of this Ready for all peers. */
export function sendAppends(core: RaftCore): void {
  core.appendsDue = false;
  const notice = core.noticesDue || core.settings.commitNotice === 'at-once';
  const { peers } = core.membership;
  for (let i = 0; i < peers.length; i++) {
    const peer = peers[i];
    if (peer.id !== core.settings.id) sendAppendsTo(core, peer, notice);
  }
  core.noticesDue = false;
}

/** Whether a peer lacks a commit index and no message with it is in flight. */
export function owesCommit(core: RaftCore): boolean {
  if (core.role !== 'leader') return false;
  const { membership, log, settings } = core;
  return membership.peers.some((peer) => peer.id !== settings.id && peer.wantsCommit(log.commit));
}

function sendAppendsTo(core: RaftCore, peer: Progress, notice: boolean): void {
  const { log, settings } = core;
  while (peer.state !== 'snapshot' && !peer.paused) {
    const previous = peer.next - 1;
    const previousTerm = log.term(previous);
    if (previousTerm === undefined) return needSnapshot(core, peer);
    const open = peer.next <= log.last && (peer.state === 'probe' || !peer.full(settings));
    const bytesMax = open && settings.buggify('append-one-entry') ? 1 : settings.appendBytesMax;
    const entries = open ? log.slice(peer.next, log.last + 1, bytesMax) : undefined;
    if (open && entries === undefined) return needSnapshot(core, peer);
    if (entries === undefined && !peer.appendDue && !(notice && peer.wantsCommit(log.commit))) return;
    const kind = MessageKind.appendRequest;
    core.messages.push(
      core.message(kind, peer.id, core.term, previous, previousTerm, false, 0, 0, log.commit, entries),
    );
    peer.sent(
      entries === undefined ? 0 : entries.length,
      entries === undefined ? 0 : log.sliceBytes,
      log.commit,
    );
    assert(peer.match < peer.next, 'match < next');
    if (entries === undefined) return;
  }
}

/** The log starts too late for `peer`. A silent peer gets no snapshot yet. */
function needSnapshot(core: RaftCore, peer: Progress): void {
  if (core.now - peer.heardAt >= core.settings.electionTicks) return;
  peer.becomeSnapshot();
  core.snapshotsNeeded.push({ to: peer.id });
}

/**
 * Sends heartbeats to all peers, with the latest unconfirmed ReadIndex round, and a commit index only as far as the
 * peer is known to have the log.
 */
export function sendHeartbeats(core: RaftCore): void {
  const { log, reads } = core;
  // A round includes all waiting reads. Before an entry of this term is committed, they must keep waiting.
  const mayOpen = reads.waiting.length === 0 || core.ownTermCommitted;
  if (core.settings.lease !== undefined && mayOpen) openRound(core);
  const context = reads.rounds.length > 0 ? reads.sequence : 0;
  core.nextHeartbeat = core.now + core.settings.heartbeatTicks;
  for (const peer of core.membership.peers) {
    if (peer.id === core.settings.id) continue;
    const commit = Math.min(peer.match, log.commit);
    const kind = MessageKind.heartbeatRequest;
    core.messages.push(core.message(kind, peer.id, core.term, 0, 0, false, 0, context, commit));
  }
}

/** Any response shows that the peer is reachable, and its commit index. */
function heardFrom(core: RaftCore, peer: Progress, message: Message): void {
  peer.heardAt = core.now;
  // After a restart the peer may report a lower commit index, because it was not synced. The highest one stays valid.
  if (message.commit > peer.commit) peer.commit = Math.min(message.commit, core.log.last);
  if (core.stepDownAt > 0 && core.membership.reached('commit') >= core.stepDownAt) resign(core);
}

export function handleAppendResponse(core: RaftCore, message: Message): void {
  const peer = core.membership.get(message.from);
  if (peer === undefined) return;
  heardFrom(core, peer, message);
  if (core.role !== 'leader') return;
  if (message.reject) {
    if (message.context === NEEDS_SNAPSHOT) {
      if (peer.state === 'probe') needSnapshot(core, peer);
      // It was removed and has deleted its log, and is a member again. Or the response is late, and the probe succeeds.
      else if (peer.state === 'replicate') peer.becomeProbe(peer.match + 1);
      return;
    }
    // A term of the peer's log ends at `rejectHint` with `logTerm`. Where the own log has higher terms, the logs cannot
    // match.
    const { rejectHint, logTerm } = message;
    const hint = logTerm === 0 ? rejectHint : core.log.lastIndexWithTermAtMost(rejectHint, logTerm);
    if (peer.reject(message.index, hint)) core.appendsDue = true;
    return;
  }
  assert(message.index <= core.log.last, 'no log has more of this term than that of its leader');
  const news = peer.acknowledge(message.index);
  if (!news && !(peer.state === 'probe' && peer.match === message.index)) return;
  if (peer.state === 'replicate') peer.inflights.freeTo(message.index);
  else if (peer.state === 'probe' || peer.match + 1 >= core.log.first) peer.becomeReplicate();
  core.appendsDue = true;
  if (news) advanceCommit(core);
  continueTransfer(core, peer);
}

export function handleHeartbeatResponse(core: RaftCore, message: Message): void {
  const peer = core.membership.get(message.from);
  if (peer === undefined) return;
  heardFrom(core, peer, message);
  if (core.role !== 'leader') return;
  // Appends may have been lost, which an append at the end of the sent entries shows. While reads cause heartbeats,
  // entries are always in flight when a response arrives, and a slow disk delays a probe, so the interval is limited.
  const isDue = core.now - peer.requestedAt >= core.settings.heartbeatTicks;
  if (isDue && (peer.match < core.log.last || peer.state === 'probe')) {
    peer.requestedAt = core.now;
    peer.paused = false;
    peer.appendDue = true;
    core.appendsDue = true;
  }
  if (message.context > 0) confirmReads(core, peer, message.context);
  continueTransfer(core, peer); // The request to campaign may have been lost.
}

/** The driver could not reach `node`: messages in flight are probably lost. */
export function reportUnreachable(core: RaftCore, node: NodeId): void {
  const peer = core.membership.get(node);
  if (core.role !== 'leader' || peer === undefined || peer.state !== 'replicate') return;
  peer.becomeProbe(peer.match + 1);
  // Wait for a message from the peer before sending more.
  peer.paused = true;
}

/** The driver has finished or abandoned the transfer of a snapshot to `node`. */
export function reportSnapshot(core: RaftCore, node: NodeId, ok: boolean, index: number): void {
  const peer = core.membership.get(node);
  if (core.role !== 'leader' || peer === undefined || peer.state !== 'snapshot') return;
  // Any snapshot reached at least the start of the log at that time. A wrong guess costs one rejection.
  peer.becomeProbe(ok ? Math.max(peer.match + 1, core.log.first, index + 1) : peer.match + 1);
  peer.paused = true;
}
