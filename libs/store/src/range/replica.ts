import { assert, type Buggify, neverBuggify, type NodeId, type RangeId } from '@holdfast/io';
import type { Raft, Ready } from '@holdfast/raft';
import { RangeLoad } from './range-load.ts';
import type { CommandBuilder } from '../log/commands/command-builder.ts';
import type { CommandBuilders } from '../log/commands/command-builders.ts';
import { closeCommand, MutationKind } from '../log/commands/command.ts';
import type { GroupLog } from '../log/group-log.ts';
import { encodeMergeStep, type MergeStep } from '../log/commands/merging.ts';
import type { NodeBuggifyPoint } from '../base/buggify.ts';
import type { NodeObserver } from '../base/observer.ts';
import type { HybridClock } from '../base/time/hybrid-clock.ts';
import type { RangeLocks } from './state/transactions/range-locks.ts';
import type { RangeTransactions } from './state/transactions/range-transactions.ts';
import { type AdmissionParts, IndexAdmission } from './index-admission.ts';
import type { ReleasedValues } from './state/unique/released-values.ts';
import type { UniqueRows } from './state/unique/unique-rows.ts';
import type { AppliedMark } from './state/applied-mark.ts';
import type { FailedEntries } from './failed-entries.ts';
import { Applier } from './applier.ts';
import type { RangeDescriptor } from './state/descriptor.ts';
import type { ExpiryBound } from './state/expiry-bound.ts';
import type { LogLimits } from './log-limits.ts';
import { Proposals, type ProposeResult, type WriteWaiter } from './proposals.ts';
import { type RangeReadWaiter, Reads } from './reads.ts';
import { Reservations } from './reservations.ts';
import { SleepPolicy } from './sleep-policy.ts';
import type { StateMachine } from './state/state-machine.ts';
import type { LayoutListener, TurnOutput } from './turn-output.ts';

/** Ticks without progress of the disk after which a follower counts as overtaken. A healthy one syncs in less. */
const STALLED_TICKS = 2;

/** Longest time for which a stopped leader sends its log to the others before it resigns, in ticks. */
const RESIGN_TICKS = 10;

/** While the log is writing, at least this many mutations are collected before the next entry. */
const HELD_OPS_MIN = 8;

/**
 * One node's copy of one range: a Raft group, the proposals and reads that depend on it, and the {@link Applier} of its
 * committed entries. Processes every Ready in the order that `@holdfast/raft` requires. Does no I/O itself.
 */
export class Replica {
  readonly raft: Raft;
  readonly log: GroupLog;
  readonly proposals: Proposals;
  readonly reservations = new Reservations();
  readonly applier: Applier;
  readonly admission: IndexAdmission;
  readonly load: RangeLoad;
  readonly #reads = new Reads();
  readonly #stateMachine: StateMachine;
  readonly #clock: HybridClock;
  readonly #observer: NodeObserver;
  readonly #buggify: Buggify<NodeBuggifyPoint>;
  readonly #lastAtStart: number;
  readonly #builders: CommandBuilders;
  readonly #sleep = new SleepPolicy();
  readonly #layout: LayoutListener;
  /** Index of the last step of a merge that this replica has proposed. */
  #proposedStep = 0;
  /** Another range has taken over this one. */
  #isOver = false;
  #leadTicks = 0;
  #stalledTicks = 0;
  /** Ticks for which this replica has led since it stopped. */
  #stoppedTicks = 0;
  /** This replica has stopped, and a candidate needs entries from its log. */
  #isLogWanted = false;
  /** Last entry on disk at the last tick. */
  #stable = 0;
  /** The node to which this leader transfers the range, or did when it led last; otherwise 0. */
  #transferee: NodeId | 0 = 0;

  constructor(parts: {
    readonly raft: Raft;
    readonly log: GroupLog;
    readonly stateMachine: StateMachine;
    readonly admission: AdmissionParts;
    readonly failedEntries: FailedEntries;
    readonly descriptor: RangeDescriptor;
    readonly applied: AppliedMark;
    readonly clock: HybridClock;
    readonly observer: NodeObserver;
    readonly builders: CommandBuilders;
    readonly layout: LayoutListener;
    readonly buggify?: Buggify<NodeBuggifyPoint>;
  }) {
    this.raft = parts.raft;
    this.#lastAtStart = parts.raft.last;
    this.log = parts.log;
    this.proposals = new Proposals(parts.builders);
    this.admission = new IndexAdmission(parts.admission, this);
    this.#builders = parts.builders;
    this.#layout = parts.layout;
    this.load = new RangeLoad(parts.descriptor.id);
    this.#stateMachine = parts.stateMachine;
    this.#clock = parts.clock;
    this.#observer = parts.observer;
    this.#buggify = parts.buggify ?? neverBuggify;
    this.applier = new Applier({
      ...parts,
      proposals: this.proposals,
      reads: this.#reads,
      buggify: this.#buggify,
    });
  }

  /** A split of another range creates this one, of which the node has had no state. */
  begin(descriptor: RangeDescriptor, applied: AppliedMark): void {
    this.raft.begin(descriptor.conf);
    this.applier.begin(descriptor, applied);
  }

  get id(): RangeId {
    return this.applier.descriptor.id;
  }

  get descriptor(): RangeDescriptor {
    return this.applier.descriptor;
  }

  get applied(): AppliedMark {
    return this.applier.applied;
  }

  /** See {@link Applier.completeRevision}. */
  get completeRevision(): number {
    return this.applier.completeRevision;
  }

  /** See {@link Applier.closedRevision}. */
  get closedRevision(): number {
    return this.applier.closedRevision;
  }

  /** Whether this node is a voter or learner of the range, according to the applied changes. */
  get isMember(): boolean {
    return this.applier.isMember;
  }

  /** Whether this node votes in the range, according to the applied changes. */
  get isVoter(): boolean {
    return this.applier.isVoter;
  }

  /** The transactions over several ranges that this one takes part in. */
  get transactions(): RangeTransactions {
    return this.#stateMachine.transactions;
  }

  get locks(): RangeLocks {
    return this.#stateMachine.transactions.locks;
  }

  /** The unique indexes of the range; undefined: there are none. */
  get unique(): UniqueRows | undefined {
    return this.#stateMachine.unique;
  }

  /** Values of unique indexes that rows have left. */
  get releasedValues(): ReleasedValues {
    return this.#stateMachine.releasedValues;
  }

  /** The time recorded in the log, in milliseconds since 1970. Every later leader has it too. */
  get timeMs(): number {
    return this.applier.applied.timeMs;
  }

  /** When the next key may expire. */
  get expiry(): ExpiryBound {
    return this.#stateMachine.expiry;
  }

  get isLeader(): boolean {
    return this.raft.isLeader && !this.#isOver && this.applier.failure === undefined;
  }

  /** A stopped replica campaigns only to pass its log to one that cannot be elected without it. */
  get mayCampaign(): boolean {
    return this.applier.failure === undefined || this.#isLogWanted;
  }

  /** Tells a stopped replica of a candidate, by the last entry of its log. */
  noteCandidate(lastTerm: number, lastIndex: number): void {
    if (!this.raft.isUpToDate(lastTerm, lastIndex)) this.#isLogWanted = true;
  }

  /** The range takes part in a merge, or will when its log is applied. Its members must not change. */
  get isMerging(): boolean {
    const { merging, frozen } = this.applier.descriptor;
    return merging !== undefined || frozen !== undefined || this.#proposedStep > this.applier.applied.index;
  }

  /**
   * Ticks for which this replica has been an active leader. After an election timeout, it knows which members respond.
   */
  get leadTicks(): number {
    return this.#leadTicks;
  }

  /** 0 when unknown. */
  get leader(): NodeId | 0 {
    return this.raft.leader;
  }

  /**
   * Since its start, this replica has applied its own log and what was committed before. So it can read that log, and take part in a
   * majority without delay.
   */
  get hasCaughtUp(): boolean {
    const { index } = this.applier.applied;
    // A new leader can have cut the end of the log.
    if (index < Math.min(this.#lastAtStart, this.raft.last)) return false;
    return this.isLeader || index >= this.raft.missedUpTo;
  }

  /** For some time, the disk of this node has written nothing of what the others have committed. */
  get isOvertaken(): boolean {
    return this.#stalledTicks >= STALLED_TICKS && this.raft.commit > this.raft.stable;
  }

  /** The leader or, right after a transfer, the intended one. 0 when unknown. */
  get likelyLeader(): NodeId | 0 {
    return this.raft.leader === 0 ? this.#transferee : this.raft.leader;
  }

  /** The builder to which the caller adds `ops` ops. They are proposed at the end of the turn. */
  mutation(waiter: WriteWaiter, requestOp: number, ops = 1, alone = false): CommandBuilder {
    return this.proposals.next(waiter, requestOp, ops, alone);
  }

  /**
   * Proposes that no later command writes at or below `revision`. The clock of the node has reached it, so all later
   * commands get higher revisions, and all earlier ones precede this in the log.
   */
  closeRevision(revision: number): void {
    if (this.applier.descriptor.frozen !== undefined) return;
    assert(revision <= this.#clock.read(), 'the clock never stamps at or below a closed revision');
    this.#propose(closeCommand(revision, this.proposals.version, this.#clock.time.nowMs()));
  }

  /** Proposes a step of a merge, unless another one waits in the log. It needs no response: the descriptor shows it. */
  proposeStep(step: MergeStep): void {
    if (this.#proposedStep > this.applier.applied.index) return;
    const { version, generation } = this.proposals;
    const command = this.#builders.take(version, generation);
    command.note(MutationKind.merge, encodeMergeStep(step));
    const result = this.#propose(command.finish(this.#clock.stamp(1), this.#clock.time.nowMs()));
    this.#builders.giveBack(command);
    if (result.accepted) this.#proposedStep = result.index;
  }

  /** Adds a read to the next linearizable round. */
  read(waiter: RangeReadWaiter): void {
    this.#reads.add(waiter);
  }

  /**
   * Advances the time by one unit. A leader without work puts its range to sleep; Raft refuses while a member lags.
   * Returns whether there is work; a sleeping range costs nothing else.
   * @param quiesceTicks idle ticks before that
   * @param isCrowded see `Ranges.isCrowded`
   * @param isAway there is no connection to the node. The range sleeps without it
   */
  tick(quiesceTicks: number, isCrowded: boolean, isAway: (node: NodeId) => boolean): boolean {
    const { raft } = this;
    const { stable } = raft;
    this.#stalledTicks = raft.commit > stable && stable === this.#stable ? this.#stalledTicks + 1 : 0;
    this.#stable = stable;
    const isAdmitting = this.admission.tick();
    if (this.applier.failure !== undefined) this.#tickStopped();
    if (raft.quiet) {
      this.#sleep.tickAsleep();
      return isAdmitting;
    }
    // Not in a tick with heartbeats: their responses would wake the range at once.
    const maySleep = this.#sleep.tickAwake(quiesceTicks, isCrowded) || this.#buggify('sleep-now');
    if (maySleep && raft.isLeader && raft.quiesce(isAway)) return true;
    if (raft.isLeader && this.#buggify('hand-over')) raft.transferLeadership(this.#someVoter());
    raft.tick();
    this.#leadTicks = raft.isLeader ? this.#leadTicks + 1 : 0;
    // A transfer may have been abandoned: propose the writes that waited for its end.
    return raft.hasReady() || this.proposals.hasOpen || isAdmitting;
  }

  /** The range sleeps, and nothing is unfinished: no check needs to visit it soon. */
  get isAtRest(): boolean {
    if (!this.raft.quiet || this.raft.hasReady() || !this.applier.isIdle || this.isMerging) return false;
    const { locks, decided } = this.transactions;
    const { splitting, foreignFrom } = this.descriptor;
    return locks.held.size + decided.size === 0 && splitting === undefined && foreignFrom === undefined;
  }

  /**
   * A member may have failed. A sleeping leader must determine which members respond, and stays awake long enough to
   * notice. Ranges.wake gives it the ticks for that.
   */
  rouse(): void {
    this.#sleep.watchMembers();
    this.raft.wake();
  }

  /**
   * Submits all collected proposals and reads, then processes every Ready.
   * @param logIsIdle false while the node log is writing. Mutations are then collected into one entry until they are
   * half as many as those in progress, so that two batches of equal size alternate between log and CPU, with any number
   * of clients.
   */
  turn(out: TurnOutput<Replica>, logIsIdle: boolean): void {
    const { proposals, raft } = this;
    if (raft.isLeader) this.#transferee = raft.transferee;
    // Nothing is proposed during a transfer. Clients are not rejected meanwhile, because this node is the first to know
    // its result. A leader that is being removed proposes nothing either: it would not learn the outcome of its last entries.
    const isGivenAway =
      raft.transferee !== 0 || (raft.isLeader && !this.descriptor.conf.voters.includes(raft.id));
    const heldOps = Math.max(HELD_OPS_MIN, proposals.inLogOps / 2);
    // After losing leadership, reject at once so that clients can retry at the new leader.
    const mayGo = logIsIdle || proposals.openOps >= heldOps || !raft.isLeader;
    // A frozen range accepts nothing. Its writes wait for the neighbour that takes it over.
    const isFrozen = this.applier.descriptor.frozen !== undefined && raft.isLeader;
    if (this.applier.failure !== undefined) this.stop();
    const due = proposals.hasOpen && mayGo && !isGivenAway && !isFrozen;
    if (due) this.locks.join();
    if (due && this.#buggify('propose-late')) {
      out.wake(this);
    } else if (due) {
      proposals.submit(
        (ops, restoresRows) => this.#clock.stamp(ops, restoresRows),
        (command) => this.#propose(command),
        this.#clock.time.nowMs(),
      );
    }
    if (!proposals.hasOpen) this.admission.proposed(raft.last);
    if (this.#reads.hasCollected) this.#sleep.worked();
    do {
      this.#reads.submit((token) => raft.readIndex(token));
      while (raft.hasReady()) this.#take(raft.ready(), out);
      // A confirmed round makes room for the next one.
    } while (this.#reads.isDue);
    if (raft.owesCommit) out.commitUnannounced(this);
  }

  /** This node does not lead the range: every request that waits for a lock or a reservation checks again. */
  #restartWaits(): void {
    this.locks.restart();
    this.reservations.clear();
  }

  /** The node log has synced `ready`: Raft can count it, and its messages can be sent. */
  persisted(ready: Ready, out: TurnOutput<Replica>): void {
    if (ready.snapshot !== undefined) this.log.resetTo(ready.snapshot.index, ready.snapshot.term);
    if (ready.hardState !== undefined) this.log.setHardState(ready.hardState);
    this.log.append(ready.entries);
    this.#observer.persisted?.(this.id, ready);
    this.raft.persisted(ready);
    for (const message of ready.messagesAfterPersist) out.send(message);
  }

  /** See {@link Applier.apply}. */
  apply(out: TurnOutput<Replica>): void {
    this.applier.apply(this, out);
    this.admission.applied(this.applier.applied.index);
    if (this.applier.failure === undefined) return;
    this.stop();
    this.#restartWaits();
    this.locks.resume();
  }

  /**
   * Drops log entries that are durable in SSTables (up to `durable`). Some are kept for lagging followers; more than
   * that only while a member is known to need them and the limits for memory and disk allow it.
   *
   * @param pinning entries up to this index keep the oldest segment on disk; 0: none
   * @param isDiskFull the log of the node has reached its limit on disk
   */
  compactLog(durable: number, limits: LogLimits, pinning: number, isDiskFull: boolean): void {
    const now = this.#buggify('compact-log-now');
    // Between two flushes there is nothing to drop, and finding the entries to keep takes a pass over them.
    if (durable < this.log.firstIndex()) return;
    const isLong = this.log.bytes > limits.logKeepBytes;
    const spare = Math.max(
      now ? this.log.lastIndex() : isLong ? this.log.indexBefore(limits.logKeepBytes) : 0,
      pinning,
    );
    if (Math.min(durable, spare) < this.log.firstIndex()) return;
    const isFull = now || isDiskFull || this.log.bytes > limits.logBytesMax;
    const needed = isFull ? spare : this.raft.matchedByAll();
    // A snapshot is durable before Raft knows it, so Raft may return entries that it covers. Entries that other members
    // have committed can be applied before the log here has them.
    const { appliedIndex, stable } = this.raft;
    this.log.compactTo(Math.min(durable, spare, needed, appliedIndex, stable));
  }

  /**
   * Another range has taken over this one. Waiting requests and watches continue there.
   * @param isComplete everything that has had an effect is applied here. Otherwise the outcome of proposals is unknown
   */
  end(isComplete: boolean): void {
    this.#isOver = true;
    if (!isComplete) this.proposals.abandonUpTo(Number.POSITIVE_INFINITY);
    this.applier.end();
    this.admission.applied(this.applier.applied.index);
    this.proposals.end();
    this.#reads.failAll('moved');
    this.#restartWaits();
    this.locks.resume();
  }

  /** Fails all waiting requests, because the node or this replica stops. */
  stop(): void {
    this.proposals.abandon();
    this.#reads.failAll('stopped');
  }

  /** A healthy replica can only be elected with the whole log, and the others learn here which of its entries are committed. */
  #tickStopped(): void {
    const { raft } = this;
    this.#stoppedTicks = raft.isLeader ? this.#stoppedTicks + 1 : 0;
    if (raft.leader !== 0) this.#isLogWanted = false;
    if (!raft.isLeader) return;
    this.rouse();
    const isSent = this.#stoppedTicks > 1 && raft.matchedByAll() >= raft.last;
    if (isSent || this.#stoppedTicks > RESIGN_TICKS) raft.resign();
    else raft.announceCommit();
  }

  /** Varies between calls. */
  #someVoter(): NodeId {
    const { voters } = this.applier.descriptor.conf;
    return voters[this.#leadTicks % voters.length];
  }

  #propose(command: Uint8Array): ProposeResult {
    const result = this.raft.propose([command]);
    if (result.ok) return { accepted: true, index: result.index, term: result.term };
    const failure = result.reason === 'uncommitted-limit' ? 'overloaded' : 'not-leader';
    return { accepted: false, failure, leader: this.likelyLeader };
  }

  #take(ready: Ready, out: TurnOutput<Replica>): void {
    this.#observer.ready?.(this.id, ready);
    if (ready.committed.length > 0 || ready.entries.length > 0) this.#sleep.worked();
    if (ready.softState !== undefined) {
      this.#layout.changed(false);
      this.#observer.role?.(this.id, ready.softState.role, this.raft.term, ready.softState.leader);
      // Waiting writes can go to the new leader.
      if (!this.raft.isLeader) this.#restartWaits();
    }
    for (const message of ready.messages) out.send(message);
    for (const entry of ready.committed) this.applier.add(entry);
    for (const state of ready.readStates) this.#reads.confirm(state);
    for (const token of ready.readsDropped) this.#reads.drop(token);
    for (const { to } of ready.snapshotsNeeded) out.sendSnapshot(this, to);
    this.raft.advance(ready);
    out.persist(this, ready);
  }
}
