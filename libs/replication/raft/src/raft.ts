import { assert, type NodeId, type Random } from '@holdfast/io';
import type { ConfChange } from './conf-change.ts';
import type { RaftConfig } from './config.ts';
import { RaftCore } from './core.ts';
import { campaign, leaderUnreachable, ownVoteDurable } from './election.ts';
import { ENTRY_OVERHEAD_BYTES } from './log.ts';
import { type ConfState, EntryKind, type Message, MessageKind, type SnapshotMeta } from './message.ts';
import { quiesce, wake } from './quiescence.ts';
import { ReadyBuilder, ReadyWork } from './ready-builder.ts';
import type { LogStorage, Ready, Role } from './ready.ts';
import { readIndex } from './reads.ts';
import { applyConfChange, type ConfChangeResult, leaveJointIfDue, proposeConfChange } from './reconfigure.ts';
import {
  appendEntries,
  owesCommit,
  ownCopyDurable,
  reportSnapshot,
  reportUnreachable,
} from './replication.ts';
import { becomeFollower, resetElectionTimer } from './role.ts';
import { type RaftStatus, buildStatus } from './status.ts';
import { step } from './step.ts';
import { tick } from './tick.ts';
import { resign, transferLeadership, type TransferResult } from './transfer.ts';

type ProposeRefusal =
  /** `leader` may be known. */
  | 'not-leader'
  /** Too many uncommitted bytes: try again after some have committed. */
  | 'uncommitted-limit'
  /** Leadership is being transferred. */
  | 'transferring';

export type ProposeResult =
  /** Position of the first of `datas`; the others follow. Committed only if the entry at this index keeps this term. */
  | { readonly ok: true; readonly index: number; readonly term: number }
  | { readonly ok: false; readonly reason: ProposeRefusal; readonly leader: NodeId | 0 };

/**
 * One replica of one Raft group (Ongaro and Ousterhout 2014; Ongaro's thesis) as a pure state machine: input are ticks,
 * messages and requests, output is `Ready`. It has no clock, timer, socket or disk, and no callbacks. The order in
 * which a driver performs a Ready is a contract: see `Ready`.
 *
 * Not reentrant. Equal inputs, storage and random numbers give equal outputs.
 */
export class Raft {
  readonly #core: RaftCore;
  readonly #builder: ReadyBuilder;
  /** The Ready that `advance` has not accepted yet. */
  #open: ReadyWork | undefined = undefined;

  /** @throws AssertionError when storage is inconsistent or the configuration is invalid. */
  constructor(config: RaftConfig, storage: LogStorage, random: Random) {
    this.#core = new RaftCore(config, storage, random);
    const { log, term } = this.#core;
    assert(term >= log.lastTerm, 'the hard state is at least as new as the log: it was synced before it');
    this.#builder = new ReadyBuilder(this.#core, storage.initialState().hardState);
    resetElectionTimer(this.#core);
    // Before the restart, a leader may have relied on a whole timeout.
    if (this.#core.settings.lease !== undefined) this.#core.stickyUntil = this.#core.settings.electionTicks;
  }

  get id(): NodeId {
    return this.#core.settings.id;
  }

  /**
   * A unit of time has passed. A late timer counts as one tick, not several. The driver reads its sockets before this
   * call, so that received heartbeats prevent an election.
   */
  tick(): void {
    tick(this.#core);
  }

  /** A message from a peer. Its entries are kept, so they must not change afterwards. */
  step(message: Message): void {
    step(this.#core, message);
  }

  /**
   * Appends commands to the leader's log. Nothing is sent before the next Ready, so many calls share one message. The
   * bytes are kept without a copy. @param datas at least one
   */
  propose(datas: readonly Uint8Array[], kind: EntryKind = EntryKind.normal): ProposeResult {
    assert(datas.length > 0, 'a proposal has at least one entry');
    assert(kind === EntryKind.normal, 'configuration changes go through proposeConfChange');
    const core = this.#core;
    const { leader, uncommitted, settings } = core;
    if (core.role !== 'leader' || core.stepDownAt > 0) return { ok: false, reason: 'not-leader', leader };
    if (core.transferee !== 0) return { ok: false, reason: 'transferring', leader };
    if (uncommitted.bytes > 0) {
      let bytes = uncommitted.bytes;
      for (let i = 0; i < datas.length; i++) bytes += datas[i].length + ENTRY_OVERHEAD_BYTES;
      if (bytes > settings.uncommittedBytesMax) return { ok: false, reason: 'uncommitted-limit', leader };
    }
    const index = core.log.last + 1;
    wake(core);
    appendEntries(core, datas, kind);
    return { ok: true, index, term: core.term };
  }

  /** Appends a configuration change. One at a time; see `ConfChangeRefusal` for the conditions. */
  proposeConfChange(change: ConfChange): ConfChangeResult {
    return proposeConfChange(this.#core, change);
  }

  /**
   * Requests an index at which a read is linearizable. The result is a `ReadState` in some Ready, or the token in
   * `readsDropped`, or nothing when messages are lost, so the reader needs a deadline. Works on every replica:
   * followers and learners forward it to the leader.
   * @param token unique among the waiting reads of this replica
   */
  readIndex(token: number): void {
    wake(this.#core);
    readIndex(this.#core, token);
  }

  /** A leader of this term exists. From now on, this replica rejects those of earlier terms. */
  learnTerm(term: number): void {
    const core = this.#core;
    if (term <= core.term) return;
    wake(core);
    becomeFollower(core, term, 0);
  }

  /**
   * The caller knows from elsewhere that the entry at `index` is committed, with this term. False: it is not in the log
   * of this replica.
   */
  learnCommit(index: number, term: number): boolean {
    const { log } = this.#core;
    if (index <= log.commit) return true;
    if (log.term(index) !== term) return false;
    log.commitTo(index);
    return true;
  }

  /**
   * Like {@link learnCommit}, for a log that may end or diverge before `index`. Its entries of that term are committed too,
   * because they precede that entry in the log of their leader (section 5.3 of the Raft paper).
   * @returns the index of the last one; 0 if there is none
   */
  learnCommittedPrefix(index: number, term: number): number {
    const { log } = this.#core;
    const last = log.lastIndexWithTermAtMost(index, term);
    return log.term(last) === term && this.learnCommit(last, term) ? last : 0;
  }

  /**
   * Gives a replica without a configuration the first one of its group, with which all members begin. It may have seen
   * later terms already, and have a log that begins with the first entry.
   */
  begin(conf: ConfState): void {
    const core = this.#core;
    const { log, membership, now } = core;
    assert(membership.conf.voters.length === 0 && log.applied === 0, 'a group begins once on each replica');
    membership.change(conf, log.last + 1, now);
    resetElectionTimer(core);
  }

  /** Campaigns now, with a pre-vote if that is enabled. Returns false when this replica may not. */
  campaign(): boolean {
    return campaign(this.#core);
  }

  /** Evidence that `node` is gone (ADR 0009). Harmless when it is wrong. */
  leaderUnreachable(node: NodeId): void {
    leaderUnreachable(this.#core, node);
  }

  /** With `commitNotice: 'deferred'`: peers lack a commit index, and no entries will bring it. */
  get owesCommit(): boolean {
    return owesCommit(this.#core);
  }

  /** The next Ready sends the commit index to every peer that lacks it. */
  announceCommit(): void {
    const core = this.#core;
    if (core.role !== 'leader') return;
    core.noticesDue = true;
    core.appendsDue = true;
  }

  /**
   * Transfers leadership to `to`, or to the most advanced voter for which `suits` returns true (default: all). The role
   * shows whether it succeeded.
   */
  transferLeadership(to?: NodeId, suits?: (node: NodeId) => boolean): TransferResult {
    return transferLeadership(this.#core, to, suits);
  }

  /** Whether a log with this last entry is at least as new as the own one, so that its owner can get this vote (paper 5.4.1). */
  isUpToDate(lastTerm: number, lastIndex: number): boolean {
    return this.#core.log.upToDate(lastTerm, lastIndex);
  }

  /** A leader becomes a follower at once, and asks the most advanced voter to take over. Without effect on other roles. */
  resign(): void {
    if (this.#core.role === 'leader') resign(this.#core);
  }

  /**
   * Lets an idle group sleep: ticks have no effect until something happens (`quiet`). Only when all members are up to
   * date and have responded recently, except those that are away. The driver calls this after some idle ticks, and must
   * call `leaderUnreachable` when a connection closes, because a sleeping follower detects a dead leader only by that.
   * @param isAway the driver has no connection to the node, and wakes the leader when it has one again
   */
  quiesce(isAway: (node: NodeId) => boolean = () => false): boolean {
    return quiesce(this.#core, isAway);
  }

  /** Ends the sleep of this replica. A leader wakes the others with its next tick. */
  wake(): void {
    wake(this.#core);
  }

  /** A message to `node` was dropped or its connection broke: continue with a probe. */
  reportUnreachable(node: NodeId): void {
    reportUnreachable(this.#core, node);
  }

  /** Whether the node is a voter or learner, according to the newest applied configuration. */
  hasMember(node: NodeId): boolean {
    return this.#core.membership.get(node) !== undefined;
  }

  /**
   * The transfer requested by `snapshotsNeeded` has ended. Must be called for every request, or the peer gets nothing
   * any more.
   *
   * @param index of the delivered snapshot. Without it, compacting the log before the peer has responded causes another transfer
   */
  reportSnapshot(node: NodeId, ok: boolean, index = 0): void {
    reportSnapshot(this.#core, node, ok, index);
  }

  /**
   * The message that reports to `to` that the snapshot `meta` has been transferred completely. It is a message of the
   * leader of this term: the caller checks `isLeader` at the end of the transfer, not at its beginning.
   */
  snapshotMessage(to: NodeId, meta: SnapshotMeta): Message {
    const core = this.#core;
    const kind = MessageKind.snapshotRequest;
    return core.message(
      kind,
      to,
      core.term,
      meta.index,
      meta.term,
      false,
      0,
      0,
      core.log.commit,
      undefined,
      meta,
    );
  }

  /** Whether `ready` has work. May be true for an empty Ready, but is never false when there is work. */
  hasReady(): boolean {
    return this.#builder.hasReady();
  }

  /** The next work. Each piece of work is in exactly one Ready. `advance` must be called before the next one. */
  ready(): Ready {
    assert(this.#open === undefined, 'advance the Ready before');
    this.#open = this.#builder.build();
    return this.#open;
  }

  /** The driver has accepted `ready` and will perform it after all earlier ones. */
  advance(ready: Ready): void {
    assert(ready === this.#open, 'this is not the Ready that was made last');
    this.#open = undefined;
  }

  /**
   * The writes of `ready` are durable and visible in `LogStorage`. In the order of the Readies. Required when
   * `mustSync` is set or `messagesAfterPersist` is not empty; otherwise without effect.
   */
  persisted(ready: Ready): void {
    assert(ready instanceof ReadyWork && ready !== this.#open, 'a Ready of this replica that was advanced');
    if (!ready.waits) return;
    ready.waits = false;
    this.#builder.waiting--;
    const { log } = this.#core;
    if (ready.snapshot !== undefined) log.snapshotInstalled(ready.snapshot);
    if (log.confirmWrite(ready)) ownCopyDurable(this.#core);
    ownVoteDurable(this.#core, ready.term);
  }

  /** The state machine has applied all entries up to `index`, including `applyConfChange`. */
  applied(index: number): void {
    const core = this.#core;
    core.log.appliedTo(index);
    leaveJointIfDue(core);
    const snapshot = core.snapshotPostponed;
    if (snapshot === undefined || core.log.applied < core.log.handedApplied) return;
    core.snapshotPostponed = undefined;
    step(core, snapshot);
  }

  /** Applies an entry of kind `confChange`. Call it before `applied`, and store the result with the state. */
  applyConfChange(change: ConfChange): ConfState {
    return applyConfChange(this.#core, change);
  }

  /**
   * On the leader: every member has the log up to here, so earlier entries are not needed. An unreachable member delays
   * this; `status` has the values of each member. On other replicas: the applied index.
   */
  matchedByAll(): number {
    const { log, membership, role } = this.#core;
    if (role !== 'leader') return log.applied;
    let lowest = log.stable;
    for (const peer of membership.peers) if (peer.match < lowest) lowest = peer.match;
    return lowest;
  }

  /**
   * On the leader: a majority knows that the log is committed up to `index` and into this term. No later leader can
   * then be without it.
   */
  isKnownUpTo(index: number): boolean {
    const { role, membership, termStart, log } = this.#core;
    if (membership.self !== undefined) membership.self.commit = log.commit;
    return role === 'leader' && membership.reached('commit') >= Math.max(index, termStart);
  }

  /** A summary for observers. Allocates, so not for every message. */
  status(): RaftStatus {
    return buildStatus(this.#core);
  }

  get role(): Role {
    return this.#core.role;
  }

  get isLeader(): boolean {
    return this.#core.role === 'leader';
  }

  get leader(): NodeId | 0 {
    return this.#core.leader;
  }

  /** The target of a leadership transfer, or 0. Proposals are rejected meanwhile. */
  get transferee(): NodeId | 0 {
    return this.#core.transferee;
  }

  /** Whether this replica sleeps and needs no ticks. */
  get quiet(): boolean {
    return this.#core.quiet;
  }

  get term(): number {
    return this.#core.term;
  }

  get commit(): number {
    return this.#core.log.commit;
  }

  /** Storage must keep the entries after this index. After a snapshot the state machine can be ahead of it. */
  get appliedIndex(): number {
    return this.#core.log.applied;
  }

  /**
   * What was committed while this replica was away: the commit index of the leader at their first contact since the start.
   * Infinite before that.
   */
  get missedUpTo(): number {
    return this.#core.missedUpTo;
  }

  /** The last index of the log, durable or not. */
  get last(): number {
    return this.#core.log.last;
  }

  /**
   * Storage has this replica's log up to this index. The applied index can be greater, because a quorum of others
   * suffices to commit: compact the log, and make applied state durable, only up to here. 0 while a snapshot is being
   * installed.
   */
  get stable(): number {
    const { log } = this.#core;
    return log.snapshot === undefined ? log.stable : 0;
  }
}
