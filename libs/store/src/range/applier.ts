import {
  asError,
  assert,
  type Buggify,
  isDiskFull,
  type RangeId,
  type KeyInterval,
  overlaps,
} from '@holdfast/io';
import { CorruptionError, isStorageError } from '@holdfast/lsm';
import { decodeConfChange, type Entry, EntryKind, type Raft } from '@holdfast/raft';
import { listSpans } from '../base/tree-keys.ts';
import { CommandReader } from '../log/commands/command-reader.ts';
import { readResolutions } from './state/transactions/part-applier.ts';
import { type MergeStep, mergeStepIn } from '../log/commands/merging.ts';
import type { NodeBuggifyPoint } from '../base/buggify.ts';
import { NewerFormatError } from '../base/format-version.ts';
import type { FailedEntry } from '../base/identity.ts';
import type { NodeObserver } from '../base/observer.ts';
import type { StagedSnapshot } from './state/snapshot-head.ts';
import type { HybridClock } from '../base/time/hybrid-clock.ts';
import type { RangeLocks } from './state/transactions/range-locks.ts';
import { NO_TRANSACTIONS, type TransactionState } from './state/transactions/range-transactions.ts';
import { type AppliedMark, markAt } from './state/applied-mark.ts';
import type { ChangeListener } from './state/change-listener.ts';
import { hasMember, hasVoter } from './state/conf-state.ts';
import { readConfRevision } from './state/conf-revision.ts';
import { type DescriptorEffect, effectOf } from './state/described-by.ts';
import type { RangeDescriptor } from './state/descriptor.ts';
import type { FailedEntries } from './failed-entries.ts';
import { mayChange } from './changed-keys.ts';
import { HeldOutcomes } from './held-outcomes.ts';
import type { CommittedProposal, Proposals } from './proposals.ts';
import type { Reads } from './reads.ts';
import type { AbsorbedRanges, StateMachine } from './state/state-machine.ts';
import type { LayoutListener, TurnOutput } from './turn-output.ts';

/**
 * Most entries, and bytes of entries, that are applied in one turn. After an absence there are thousands, and the node must
 * respond to heartbeats and requests meanwhile.
 */
const TURN_ENTRIES_MAX = 256;
const TURN_BYTES_MAX = 256 * 1024;
/** Most committed entries that a get overtakes. */
const OVERTAKEN_ENTRIES_MAX = 256;
/** Tables of restored rows that are written ahead. */
const ROWS_EXPECTED_MAX = 4;

/** The exception that has stopped a replica. */
export interface ApplyFailure {
  /** The entry that could not be applied, or the last applied one if the state after it cannot be loaded. */
  readonly index: number;
  readonly reason: string;
}

export interface ApplierParts {
  readonly raft: Pick<Raft, 'id' | 'last' | 'applied' | 'applyConfChange'>;
  readonly failedEntries: FailedEntries;
  readonly stateMachine: StateMachine;
  readonly proposals: Proposals;
  readonly reads: Pick<Reads, 'serve' | 'overtake'>;
  readonly descriptor: RangeDescriptor;
  readonly applied: AppliedMark;
  readonly clock: HybridClock;
  readonly observer: NodeObserver;
  readonly layout: LayoutListener;
  readonly buggify: Buggify<NodeBuggifyPoint>;
}

/**
 * Applies the committed entries of one range in the order of the log, or a snapshot in their place, and completes the
 * requests that wait for them. Has the state that results: the applied position, the descriptor and the members.
 *
 * An exception of the state machine stops the replica before that entry, of which nothing becomes visible (ADR 0032).
 */
export class Applier {
  readonly #raft: ApplierParts['raft'];
  readonly #stateMachine: StateMachine;
  readonly #proposals: Proposals;
  readonly #reads: Pick<Reads, 'serve' | 'overtake'>;
  readonly #clock: HybridClock;
  readonly #observer: NodeObserver;
  readonly #layout: LayoutListener;
  readonly #buggify: Buggify<NodeBuggifyPoint>;
  readonly #failedEntries: FailedEntries;
  /** The last index of the log when the replica was opened. An earlier process may have applied entries up to it. */
  readonly #lastAtStart: number;
  /** The record of the entry that this process has tried again. */
  #retried: FailedEntry | undefined;
  #failure: ApplyFailure | undefined;
  #isResumed = false;
  #descriptor: RangeDescriptor;
  #confIndex = 0;
  #isMember: boolean;
  #isVoter: boolean;
  #applied: AppliedMark;
  #baseRevision: number;
  /** The revision of the last command with operations that this process has applied. Commands that only close one do not count. */
  writtenRevision = 0;
  /** The last revision of {@link close} whose index is applied, and a later one that waits for its index. */
  #closed = 0;
  #closing = { revision: 0, index: 0 };
  #listener: ChangeListener | undefined;
  /** Committed entries that are not applied yet, in order. */
  #toApply: Entry[] = [];
  #applying = false;
  /** An entry could not be applied, because data that it reads are damaged or because of an exception. A snapshot repairs this. */
  #stuck = false;
  #hasMissedMerge = false;
  #held = false;
  /** The snapshot of a range that has taken over this one is being installed. Unlike a hold, a repair must not end that. */
  isSuperseded = false;
  /** False: the locks of the range cannot be read here, so any revision can lack writes. */
  #hasLocks = true;
  /** Ranges that splits have created in the tree, and that have no replica object yet. */
  #created: { readonly range: RangeDescriptor; readonly given: TransactionState }[] = [];
  /** The descriptor of the snapshot that is being installed. */
  #incoming: RangeDescriptor | undefined;
  /** Ranges that merges have taken over in the tree, and whose replica object still exists. */
  #absorbed: RangeId[] = [];
  /** A step of a merge was applied since the last turn. */
  #hasStepped = false;

  constructor(parts: ApplierParts) {
    this.#raft = parts.raft;
    this.#stateMachine = parts.stateMachine;
    this.#proposals = parts.proposals;
    this.#reads = parts.reads;
    this.#clock = parts.clock;
    this.#observer = parts.observer;
    this.#layout = parts.layout;
    this.#buggify = parts.buggify;
    const { descriptor, applied } = parts;
    this.#failedEntries = parts.failedEntries;
    this.#lastAtStart = parts.raft.last;
    this.#descriptor = descriptor;
    this.#proposals.generation = descriptor.generation % 2 ** 32;
    this.#isMember = hasMember(descriptor.conf, parts.raft.id);
    this.#isVoter = hasVoter(descriptor.conf, parts.raft.id);
    this.#applied = applied;
    this.#baseRevision = applied.revision;
    this.#proposals.version = applied.commandVersion;
    this.#follow();
  }

  get descriptor(): RangeDescriptor {
    return this.#descriptor;
  }

  /** Index of the entry with the configuration; 0 if it is from the disk or from a snapshot. */
  get confIndex(): number {
    return this.#confIndex;
  }

  get isMember(): boolean {
    return this.#isMember;
  }

  get isVoter(): boolean {
    return this.#isVoter;
  }

  get applied(): AppliedMark {
    return this.#applied;
  }

  /** The revision of the state from the disk, from a split or from the last snapshot. All later entries were applied here. */
  get baseRevision(): number {
    return this.#baseRevision;
  }

  get locks(): RangeLocks {
    return this.#stateMachine.transactions.locks;
  }

  /**
   * All writes at or below this revision are applied here, and no new ones will follow: revisions increase along the log,
   * except for those of transactions that have locked keys of this range and are not decided here yet. Everything that
   * must be complete up to a revision uses this: watches, backups and {@link closedRevision}.
   */
  get completeRevision(): number {
    if (!this.#hasLocks) return 0;
    const { held } = this.locks;
    const { revision } = this.#applied;
    return held.size === 0 ? revision : held.closedUpTo(revision);
  }

  /**
   * Like {@link completeRevision}, but it also advances without writes: see `ClosedRevisions`. This replica can be read at this
   * revision and all earlier ones without asking another node. It can decrease with a restart.
   */
  get closedRevision(): number {
    const { completeRevision } = this;
    const closed = this.#closing.index <= this.#applied.index ? this.#closing.revision : this.#closed;
    if (closed <= completeRevision || !this.#hasLocks) return completeRevision;
    return Math.max(completeRevision, this.locks.held.closedUpTo(closed));
  }

  /** The leader has established that all entries after `index` have revisions above `revision`. */
  close(revision: number, index: number): void {
    if (revision <= this.#closing.revision) return;
    if (this.#closing.index <= this.#applied.index) this.#closed = this.#closing.revision;
    this.#closing = { revision, index };
  }

  /** An entry or a snapshot is being applied asynchronously. */
  get applying(): boolean {
    return this.#applying;
  }

  /** Committed entries are applied in the next turns. One of them can create a range, so a snapshot has to wait. */
  get isBehind(): boolean {
    return this.#toApply.length > 0 && !this.#stuck && !this.#held && !this.isSuperseded;
  }

  /** Every committed entry is applied, and nothing keeps later ones from it. */
  get isIdle(): boolean {
    return this.#toApply.length === 0 && !this.#applying && !this.#stuck && !this.#held && !this.isSuperseded;
  }

  /**
   * Data that an entry reads are damaged here, there is a {@link failure}, or it {@link hasMissedMerge}. Nothing is applied until a
   * snapshot arrives.
   */
  get isStuck(): boolean {
    return this.#stuck;
  }

  /** It cannot apply a merge, because this node lacks the end of the other range. Nothing is damaged. */
  get hasMissedMerge(): boolean {
    return this.#hasMissedMerge;
  }

  /** Undefined unless an exception has stopped the replica. It then serves nothing and does not lead, but still votes. */
  get failure(): ApplyFailure | undefined {
    return this.#failure;
  }

  /** Whether this node has applied the entry, or cannot rule that out: a restart undoes what was not flushed. */
  mayHaveApplied(index: number): boolean {
    if (index <= this.#applied.index) return true;
    const retried = this.#retried?.index === index ? this.#retried : undefined;
    const record = this.#failedEntries.find(this.#descriptor.id, index) ?? retried;
    return record?.mayHaveApplied ?? index <= this.#lastAtStart;
  }

  /** Whether it has stopped at this entry, and the entry has the writes of transactions that are decided already. */
  isStoppedAtResolutions(index: number): boolean {
    const entry =
      this.#failure?.index === index ? this.#toApply.find((next) => next.index === index) : undefined;
    return entry !== undefined && readResolutions(entry.data) !== undefined;
  }

  /** Its last stop was ended by {@link resume}, and not by a snapshot. */
  get isResumed(): boolean {
    return this.#isResumed;
  }

  /** Lets a stopped replica try its next entry again, with its state read from the tree. */
  async resume(): Promise<void> {
    if (this.#failure === undefined || this.#applying) return;
    this.#applying = true;
    try {
      await this.#stateMachine.readState();
      [this.#failure, this.#stuck, this.#held, this.#hasLocks] = [undefined, false, false, true];
      this.#isResumed = true;
      // The changes that the failed entry has reported were never written.
      this.#listener?.replaced(this.#applied.revision);
      this.#follow();
    } finally {
      this.#applying = false;
    }
  }

  /** Whether another node could have an undamaged copy. */
  get hasOtherVoters(): boolean {
    const { voters, votersOutgoing } = this.#descriptor.conf;
    return [...voters, ...votersOutgoing].some((voter) => voter !== this.#raft.id);
  }

  /** The ranges that splits have created here, and whose replicas begin in the next turn. */
  get created(): readonly RangeId[] {
    return this.#created.map(({ range }) => range.id);
  }

  /** Whether such a range has some of these keys. */
  hasGivenAway(keys: KeyInterval): boolean {
    return this.#created.some(({ range }) => overlaps(range, keys));
  }

  /** The tree keys that this replica owns, including those of a snapshot that it is installing and of the ranges in {@link created}. */
  get ownedSpans(): readonly KeyInterval[] {
    const created = this.#created.map(({ range }) => range);
    return [this.#descriptor, this.#incoming ?? [], created].flat().flatMap(listSpans);
  }

  /** Reports all further changes to `listener`. Not while a command is partly applied. */
  setListener(listener: ChangeListener | undefined): void {
    assert(listener === undefined || !this.#applying, 'a listener starts between two commands');
    this.#listener = listener;
    this.#stateMachine.listener = listener;
  }

  /** While held, nothing is applied, so that a snapshot in transfer stays newer. Votes and appends continue. */
  hold(held: boolean): void {
    this.#held = held;
  }

  /**
   * Reads the state that is kept in memory. Must end before the first entry is applied.
   * @throws CorruptionError when locks cannot be read, and no other voter has a copy
   */
  async readState(): Promise<void> {
    try {
      await this.#stateMachine.readState();
    } catch (error) {
      this.#stopAt(this.#applied.index, error);
      this.#hasLocks = false;
    }
  }

  /** A split of another range creates this one, of which the node has had no state. */
  begin(descriptor: RangeDescriptor, applied: AppliedMark): void {
    assert(this.#descriptor.generation === 0 && !this.#applying, 'a range begins once');
    this.#applied = applied;
    this.#baseRevision = applied.revision;
    this.#proposals.upgrade(applied.commandVersion);
    this.#describe(descriptor);
  }

  /** Another range has taken over this one: its watches continue there. */
  end(): void {
    const { end } = this.#descriptor;
    this.#reportProgress();
    this.#listener?.narrowed({ start: end, end });
  }

  /** The entry is committed, and will be applied after all earlier ones. */
  add(entry: Entry): void {
    this.#toApply.push(entry);
  }

  /**
   * Applies committed entries and completes the reads that waited for them. When a condition needs the disk, or the
   * tree is busy, this continues asynchronously and wakes `replica` afterwards.
   * @param replica the one of this range, for `out`
   */
  apply<Replica>(replica: Replica, out: TurnOutput<Replica>): void {
    this.#reportRanges(replica, out);
    if (this.#applying || this.#stuck || this.#held || this.isSuperseded) {
      this.#expectRows();
      this.#serveReads();
      return;
    }
    if (this.#toApply.length > 0 && this.#buggify('apply-late')) {
      this.#serveReads();
      out.wake(replica);
      return;
    }
    let next = 0;
    let pending: Promise<void> | undefined;
    let bytes = 0;
    while (next < this.#toApply.length && pending === undefined && !this.#stuck) {
      if (next === TURN_ENTRIES_MAX || bytes >= TURN_BYTES_MAX) {
        out.wake(replica);
        break;
      }
      const entry = this.#toApply[next];
      if (this.#waitsForRight(entry, replica, out)) break;
      pending = this.#stateMachine.writable() ?? this.#applyEntry(entry);
      if (pending !== undefined || entry.index > this.#applied.index) continue;
      bytes += entry.data.length;
      next++;
    }
    this.#toApply = next === this.#toApply.length ? [] : this.#toApply.slice(next);
    if (pending !== undefined) {
      this.#applying = true;
      this.#expectRows();
      pending.then(
        () => {
          this.#applying = false;
          out.wake(replica);
        },
        (error: unknown) => out.fail(error),
      );
    }
    this.#reportProgress();
    this.#serveReads();
    this.locks.resume();
  }

  /** Whether a snapshot at `index` would be useful. A damaged copy can be replaced by one of the same index. */
  wants(index: number): boolean {
    // An earlier one would lead to the same exception.
    if (this.#failure !== undefined) return index >= this.#failure.index;
    const isDamaged = this.#held || this.#stuck;
    return (isDamaged && index === this.#applied.index) || this.lacks(index);
  }

  /** Whether the state here is older than a snapshot at `index`. */
  lacks(index: number): boolean {
    // The right half of a split has a state before its first entry.
    const hasNothing = this.#descriptor.generation === 0;
    return hasNothing || index > this.#applied.index;
  }

  /**
   * Replaces the state by a newer snapshot. Nothing is applied meanwhile. Raft gets the snapshot only afterwards: a
   * crash before that leaves the old state or the new one, and both match the log.
   * @param absorbed ranges that this one has taken over, with replicas on this node
   */
  async install(snapshot: StagedSnapshot, absorbed?: AbsorbedRanges): Promise<void> {
    assert(!this.#applying, 'a snapshot is installed between two entries');
    assert(this.wants(snapshot.head.mark.index), 'a snapshot never replaces newer state');
    this.#applying = true;
    this.#incoming = snapshot.head.descriptor;
    try {
      const isReadable = await this.#stateMachine.install(snapshot, absorbed);
      const { mark, descriptor } = snapshot.head;
      this.#applied = mark;
      this.#baseRevision = mark.revision;
      this.#proposals.upgrade(mark.commandVersion);
      this.#failure = undefined;
      this.#isResumed = false;
      this.#hasMissedMerge = false;
      this.#stuck = !isReadable;
      this.#hasLocks = isReadable;
      this.#describe(descriptor);
      this.#confIndex = 0;
      this.#clock.observe(mark.revision);
      this.#clock.time.observe(mark.timeMs);
      this.#proposals.abandonUpTo(mark.index);
      this.#listener?.replaced(mark.revision);
      // It may begin or end a merge.
      this.#hasStepped = true;
      this.#observer.installed?.(descriptor.id, {
        index: mark.index,
        term: mark.term,
        conf: descriptor.conf,
      });
    } finally {
      this.#incoming = undefined;
      this.#applying = false;
    }
  }

  /** Reports the splits and merges that were applied since the last turn. */
  #reportRanges<Replica>(replica: Replica, out: TurnOutput<Replica>): void {
    if (this.#created.length > 0) {
      for (const { range, given } of this.#created.splice(0)) out.divided(replica, range, given);
    }
    if (this.#absorbed.length > 0) for (const range of this.#absorbed.splice(0)) out.absorbed(replica, range);
    if (this.#hasStepped) {
      this.#hasStepped = false;
      out.merging(replica);
    }
  }

  #reportProgress(): void {
    if (this.#hasLocks) this.#listener?.advanced(this.completeRevision);
  }

  /** Reads of a frozen range wait: its neighbour may have taken it over, and have accepted writes. */
  #serveReads(): void {
    if (this.#descriptor.frozen !== undefined) return;
    this.#reads.serve(this.#applied.index);
    const isHealthy = !this.#stuck && !this.#held && !this.isSuperseded && this.#incoming === undefined;
    if (this.#applying && isHealthy) this.#reads.overtake((keys, index) => this.#areUnchanged(keys, index));
  }

  /** Whether no entry up to `index` that is still to be applied concerns these keys. A large transaction takes many turns. */
  #areUnchanged(keys: readonly Uint8Array[], index: number): boolean {
    const count = index - this.#applied.index;
    if (count > OVERTAKEN_ENTRIES_MAX || this.#toApply[count - 1]?.index !== index) return false;
    // The current entry can have raised the offer of a lock already.
    if (keys.some((key) => this.locks.held.findWriter(key) !== undefined)) return false;
    const nowMs = this.#clock.time.nowMs();
    return !this.#toApply.slice(0, count).some((entry) => mayChange(entry, keys, nowMs));
  }

  /** During a restore, the tables of later entries are written while the current one is installed. */
  #expectRows(): void {
    if (!this.#applying || this.#descriptor.restoring !== 'cleared') return;
    for (const { kind, data } of this.#toApply.slice(1, 1 + ROWS_EXPECTED_MAX)) {
      try {
        if (kind === EntryKind.normal && data.length > 0) this.#stateMachine.expect(new CommandReader(data));
      } catch {
        // The entry throws again when it is applied.
      }
    }
  }

  /** Before the range takes over its neighbour, that must be applied to its end here. */
  #waitsForRight<Replica>({ index, kind, data }: Entry, left: Replica, out: TurnOutput<Replica>): boolean {
    const { merging } = this.#descriptor;
    if (merging === undefined || kind !== EntryKind.normal) return false;
    if (this.#failedEntries.find(this.#descriptor.id, index) !== undefined) return false;
    let step: MergeStep | undefined;
    try {
      step = mergeStepIn(data);
      // Without an effect, the neighbour goes on.
      if (
        step?.kind !== 'absorb' ||
        effectOf(new CommandReader(data), this.#descriptor).descriptor === undefined
      )
        return false;
    } catch (error) {
      this.#stopAt(index, error);
      return true;
    }
    const end = out.findEnd(left, merging.right, step.index, step.term);
    // A snapshot of this range will include the other one.
    if (end === 'unreachable') [this.#stuck, this.#hasMissedMerge] = [true, true];
    return end !== 'reached';
  }

  /** Calls `done` when the entry is in the tree: at once, or before the returned promise resolves. Otherwise the replica stops. */
  #attempt(
    entry: Entry,
    work: () => Promise<void> | undefined,
    done: () => void,
    proposal?: CommittedProposal,
  ): Promise<void> | undefined {
    const stop = (error: unknown): void => {
      this.#stopAt(entry.index, error);
      proposal?.fail(this.#failure === undefined ? 'stopped' : 'apply-failed');
    };
    let pending: Promise<void> | undefined;
    try {
      pending = work();
    } catch (error) {
      stop(error);
      return undefined;
    }
    if (pending === undefined) {
      done();
      return undefined;
    }
    return pending.then(() => {
      done();
      this.#toApply.shift();
    }, stop);
  }

  /**
   * The applied index does not advance. A snapshot of another replica will contain the effect of the entry.
   * @throws the error if the whole node must end: its disk has failed, it has the only copy of damaged data, or it is too old
   */
  #stopAt(index: number, error: unknown): void {
    const isDamaged = error instanceof CorruptionError;
    if (isDamaged ? !this.hasOtherVoters : isStorageError(error) || error instanceof NewerFormatError)
      throw error;
    this.#stateMachine.discard();
    this.#stuck = true;
    if (isDamaged) return;
    const { id } = this.#descriptor;
    const cause = asError(error);
    this.#failure = { index, reason: cause.message };
    // The locks in memory can have a part of the entry.
    this.#hasLocks = false;
    this.#observer.replicaStopped?.(id, index, cause);
    if (index <= this.#applied.index || this.#failedEntries.find(id, index) !== undefined) return;
    const record = { range: id, index, state: 'failed', mayHaveApplied: this.mayHaveApplied(index) } as const;
    // Without the record, the next process assumes that the entry may have been applied.
    this.#failedEntries.put(record).catch(() => undefined);
  }

  /** Applies an entry at which the replica has stopped before, or that an operator has excluded. */
  #applyFailedEntry(entry: Entry, record: FailedEntry): Promise<void> | undefined {
    if (record.state === 'failed') {
      this.#retried = record;
      // The entry stays the next one, and is tried again when its record is gone.
      return this.#failedEntries.remove(record).catch((error: unknown) => {
        const isFull = isDiskFull(error);
        this.#stopAt(entry.index, isFull ? new Error('the disk is too full for another attempt') : error);
      });
    }
    if (record.state === 'fenced') {
      this.#stopAt(entry.index, new Error('an operator has begun to skip the entry'));
      return undefined;
    }
    const resolutions = readResolutions(entry.data);
    if (resolutions !== undefined) this.#clock.observe(resolutions.lastRevision);
    const { revision } = this.#applied;
    const mark = markAt(entry, this.#applied, resolutions);
    const done = (): void => {
      this.#proposals.abandonUpTo(entry.index);
      this.#observer.entrySkipped?.(this.#descriptor.id, entry.index);
      this.#finish(entry, mark);
    };
    return this.#attempt(entry, () => this.#stateMachine.skip(mark, revision, resolutions), done);
  }

  #applyEntry(entry: Entry): Promise<void> | undefined {
    if (entry.index <= this.#applied.index) {
      // A snapshot that covers the entry was installed meanwhile. Raft still counts configuration changes.
      if (entry.kind === EntryKind.confChange) this.#raft.applyConfChange(decodeConfChange(entry.data));
      this.#raft.applied(entry.index);
      return undefined;
    }
    assert(entry.index === this.#applied.index + 1, 'entries are applied without a gap');
    if (entry.kind === EntryKind.confChange) {
      // This fails the waiters of other proposals at its index.
      this.#proposals.take(entry);
      this.#applyConfChange(entry);
      return undefined;
    }
    const record = this.#failedEntries.find(this.#descriptor.id, entry.index);
    if (record !== undefined) return this.#applyFailedEntry(entry, record);
    const isFrozen = this.#descriptor.frozen !== undefined;
    const isRefused = isFrozen && mergeStepIn(entry.data)?.kind !== 'thaw';
    if (isRefused) this.#proposals.refuse(entry);
    const proposal = this.#proposals.take(entry);
    return isRefused || entry.data.length === 0
      ? this.#applyMark(entry)
      : this.#applyCommand(entry, proposal);
  }

  #applyCommand(entry: Entry, proposal: CommittedProposal | undefined): Promise<void> | undefined {
    const before = this.#descriptor;
    const outcomes = proposal && new HeldOutcomes(proposal);
    let mark = this.#applied;
    let effect: DescriptorEffect = {};
    let isMergeStep = false;
    const work = (): Promise<void> | undefined => {
      const command = new CommandReader(entry.data);
      this.#clock.observe(command.lastRevision);
      this.#proposals.upgrade(command.version);
      mark = markAt(entry, this.#applied, command);
      this.#clock.time.observe(mark.timeMs);
      effect = effectOf(command, before, this.locks.held.size > 0, entry);
      isMergeStep = command.isMergeStep;
      if (command.ops > 0) this.writtenRevision = mark.revision;
      return this.#stateMachine.apply(command, mark, outcomes, effect);
    };
    const done = (): void => {
      const { descriptor, created } = effect;
      outcomes?.deliver();
      this.#finish(entry, mark, descriptor);
      if (isMergeStep) {
        this.#hasStepped = true;
        if (before.merging === undefined || this.#descriptor.end === before.end) return;
        this.#listener?.widened(mark.revision);
        this.#absorbed.push(before.merging.right);
        return;
      }
      if (created === undefined) return;
      // The closed revision now ignores the locks that went to the other range. Watches of its keys must end before
      // they learn of that revision, or they would resume after the writes of those transactions.
      this.#listener?.narrowed(this.#descriptor);
      this.#reportProgress();
      this.#created.push({ range: created, given: this.#stateMachine.given ?? NO_TRANSACTIONS });
    };
    return this.#attempt(entry, work, done, proposal);
  }

  /** The entry only advances the applied position. */
  #applyMark(entry: Entry): Promise<void> | undefined {
    const mark = markAt(entry, this.#applied);
    const work = (): undefined => {
      this.#stateMachine.applyMark(mark);
    };
    return this.#attempt(entry, work, () => this.#finish(entry, mark));
  }

  #applyConfChange(entry: Entry): void {
    const change = decodeConfChange(entry.data);
    const conf = this.#raft.applyConfChange(change);
    const mark = markAt(entry, this.#applied);
    const { generation, confRevision } = this.#descriptor;
    this.#describe({
      ...this.#descriptor,
      conf,
      generation: generation + 1,
      confRevision: Math.max(confRevision, readConfRevision(change.context)),
    });
    this.#confIndex = entry.index;
    this.#stateMachine.applyMark(mark, this.#descriptor);
    this.#finish(entry, mark);
  }

  #describe(descriptor: RangeDescriptor): void {
    const { start, end } = this.#descriptor;
    this.#layout.changed(descriptor.start !== start || descriptor.end !== end);
    this.#descriptor = descriptor;
    this.#proposals.generation = descriptor.generation % 2 ** 32;
    this.#isMember = hasMember(descriptor.conf, this.#raft.id);
    this.#isVoter = hasVoter(descriptor.conf, this.#raft.id);
    this.#follow();
  }

  #follow(): void {
    try {
      this.#stateMachine.follow(this.#descriptor);
    } catch (error) {
      this.#stopAt(this.#applied.index, error);
    }
  }

  /** @param descriptor the changed descriptor; undefined: unchanged */
  #finish(entry: Entry, mark: AppliedMark, descriptor?: RangeDescriptor): void {
    this.#applied = mark;
    if (descriptor !== undefined) this.#describe(descriptor);
    this.#observer.applied?.(this.#descriptor.id, entry);
    this.#raft.applied(entry.index);
  }
}
