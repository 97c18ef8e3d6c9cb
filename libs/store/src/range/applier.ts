import { assert, type Buggify, type RangeId, type KeyInterval, overlaps } from '@holdfast/io';
import { CorruptionError } from '@holdfast/lsm';
import { decodeConfChange, type Entry, EntryKind, type Raft } from '@holdfast/raft';
import { CommandReader } from '../log/commands/command-reader.ts';
import { MutationKind } from '../log/commands/command.ts';
import { mergedBy } from './state/merge/merged-by.ts';
import { mergeStepIn } from '../log/commands/merging.ts';
import type { NodeBuggifyPoint } from '../base/buggify.ts';
import type { NodeObserver } from '../base/observer.ts';
import type { StagedSnapshot } from './state/snapshot-head.ts';
import type { HybridClock } from '../base/time/hybrid-clock.ts';
import type { RangeLocks } from './state/transactions/range-locks.ts';
import { NO_TRANSACTIONS, type TransactionState } from './state/transactions/range-transactions.ts';
import { type AppliedMark, markAt } from './state/applied-mark.ts';
import type { ChangeListener } from './state/change-listener.ts';
import { hasMember, hasVoter } from './state/conf-state.ts';
import { readConfRevision } from './state/conf-revision.ts';
import { createdBy, describedBy, isOutdated } from './state/described-by.ts';
import type { RangeDescriptor } from './state/descriptor.ts';
import type { Proposals } from './proposals.ts';
import type { Reads } from './reads.ts';
import type { AbsorbedRanges, StateMachine } from './state/state-machine.ts';
import type { LayoutListener, TurnOutput } from './turn-output.ts';

/**
 * Most entries, and bytes of entries, that are applied in one turn. After an absence there are thousands, and the node must
 * respond to heartbeats and requests meanwhile.
 */
const TURN_ENTRIES_MAX = 256;
const TURN_BYTES_MAX = 256 * 1024;
/** Tables of restored rows that are written ahead. */
const ROWS_EXPECTED_MAX = 4;

export interface ApplierParts {
  readonly raft: Pick<Raft, 'id' | 'applied' | 'applyConfChange'>;
  readonly stateMachine: StateMachine;
  readonly proposals: Proposals;
  readonly reads: Pick<Reads, 'serve'>;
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
 */
export class Applier {
  readonly #raft: ApplierParts['raft'];
  readonly #stateMachine: StateMachine;
  readonly #proposals: Proposals;
  readonly #reads: Pick<Reads, 'serve'>;
  readonly #clock: HybridClock;
  readonly #observer: NodeObserver;
  readonly #layout: LayoutListener;
  readonly #buggify: Buggify<NodeBuggifyPoint>;
  #descriptor: RangeDescriptor;
  #confIndex = 0;
  #isMember: boolean;
  #isVoter: boolean;
  #applied: AppliedMark;
  #baseRevision: number;
  /** The last revision of {@link close} whose index is applied, and a later one that waits for its index. */
  #closed = 0;
  #closing = { revision: 0, index: 0 };
  #tap: ChangeListener | undefined;
  /** Committed entries that are not applied yet, in order. */
  #toApply: Entry[] = [];
  #applying = false;
  /** An entry could not be applied because data that it reads are damaged. A snapshot repairs this. */
  #stuck = false;
  #held = false;
  /** False: the locks of the range cannot be read here, so any revision can lack writes. */
  #hasLocks = true;
  /** Ranges that splits have created in the tree, and that have no replica object yet. */
  #created: { readonly range: RangeDescriptor; readonly given: TransactionState }[] = [];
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
    this.#descriptor = descriptor;
    this.#stateMachine.follow(descriptor);
    this.#proposals.generation = descriptor.generation % 2 ** 32;
    this.#isMember = hasMember(descriptor.conf, parts.raft.id);
    this.#isVoter = hasVoter(descriptor.conf, parts.raft.id);
    this.#applied = applied;
    this.#baseRevision = applied.revision;
    this.#proposals.version = applied.commandVersion;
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
    return this.#toApply.length > 0 && !this.#stuck && !this.#held;
  }

  /** Every committed entry is applied, and nothing keeps later ones from it. */
  get isIdle(): boolean {
    return this.#toApply.length === 0 && !this.#applying && !this.#stuck && !this.#held;
  }

  /** Data that an entry reads are damaged here. Nothing is applied until a snapshot arrives. */
  get isStuck(): boolean {
    return this.#stuck;
  }

  /** Whether another node could have an undamaged copy. */
  get hasOtherVoters(): boolean {
    const { voters, votersOutgoing } = this.#descriptor.conf;
    return [...voters, ...votersOutgoing].some((voter) => voter !== this.#raft.id);
  }

  /** A split that is applied here has created the range, whose replica begins in the next turn. */
  creates(range: RangeId): boolean {
    return this.#created.some(({ range: { id } }) => id === range);
  }

  /** Whether such a range has some of these keys. */
  hasGivenAway(keys: KeyInterval): boolean {
    return this.#created.some(({ range }) => overlaps(range, keys));
  }

  /** Reports all further changes to `tap`. Not while a command is partly applied. */
  tap(tap: ChangeListener | undefined): void {
    assert(tap === undefined || !this.#applying, 'a tap starts between two commands');
    this.#tap = tap;
    this.#stateMachine.tap = tap;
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
      this.#stopAt(error);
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
    this.#tap?.narrowed({ start: end, end });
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
    if (this.#applying || this.#stuck || this.#held) {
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
      pending = this.#stateMachine.writable() ?? this.#tryEntry(entry);
      if (pending !== undefined || this.#stuck) continue;
      bytes += entry.data.length;
      next++;
    }
    this.#toApply = next === this.#toApply.length ? [] : this.#toApply.slice(next);
    if (pending !== undefined) {
      this.#applying = true;
      this.#expectRows();
      const ended = pending.catch((error: unknown) => this.#stopAt(error));
      ended.then(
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
    const isDamaged = this.#held || this.#stuck;
    if (isDamaged && index === this.#applied.index) return true;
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
    try {
      const isReadable = await this.#stateMachine.install(snapshot, absorbed);
      const { mark, descriptor } = snapshot.head;
      this.#applied = mark;
      this.#baseRevision = mark.revision;
      this.#proposals.upgrade(mark.commandVersion);
      this.#stuck = !isReadable;
      this.#hasLocks = isReadable;
      this.#describe(descriptor);
      this.#confIndex = 0;
      this.#clock.observe(mark.revision);
      this.#clock.time.observe(mark.timeMs);
      this.#proposals.abandonUpTo(mark.index);
      this.#tap?.replaced(mark.revision);
      // It may begin or end a merge.
      this.#hasStepped = true;
      this.#observer.installed?.(descriptor.id, {
        index: mark.index,
        term: mark.term,
        conf: descriptor.conf,
      });
    } finally {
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
    if (this.#hasLocks) this.#tap?.advanced(this.completeRevision);
  }

  /** Reads of a frozen range wait: its neighbour may have taken it over, and have accepted writes. */
  #serveReads(): void {
    if (this.#descriptor.frozen === undefined) this.#reads.serve(this.#applied.index);
  }

  /** During a restore, the tables of later entries are written while the current one is installed. */
  #expectRows(): void {
    if (!this.#applying || this.#descriptor.restoring !== 'cleared') return;
    for (const { kind, data } of this.#toApply.slice(1, 1 + ROWS_EXPECTED_MAX)) {
      if (kind === EntryKind.normal && data.length > 0) this.#stateMachine.expect(new CommandReader(data));
    }
  }

  /** Before the range takes over its neighbour, that must be applied to its end here. */
  #waitsForRight<Replica>({ kind, data }: Entry, left: Replica, out: TurnOutput<Replica>): boolean {
    const { merging } = this.#descriptor;
    if (merging === undefined || kind !== EntryKind.normal) return false;
    const step = mergeStepIn(data);
    // Without an effect, the neighbour goes on.
    const isEffective = step?.kind === 'absorb' && mergedBy(this.#descriptor, step, 0, false) !== undefined;
    if (!isEffective) return false;
    const end = out.findEnd(left, merging.right, step.index, step.term);
    // A snapshot of this range will include the other one.
    if (end === 'unreachable') this.#stuck = true;
    return end !== 'reached';
  }

  #tryEntry(entry: Entry): Promise<void> | undefined {
    try {
      return this.#applyEntry(entry)?.then(() => void this.#toApply.shift());
    } catch (error) {
      this.#stopAt(error);
      return undefined;
    }
  }

  /**
   * Data that an entry reads are damaged. The applied index does not advance; a snapshot will contain the effect of the
   * entry.
   */
  #stopAt(error: unknown): void {
    if (!(error instanceof CorruptionError) || !this.hasOtherVoters) throw error;
    this.#stateMachine.discard();
    this.#stuck = true;
  }

  #applyEntry(entry: Entry): Promise<void> | undefined {
    if (entry.index <= this.#applied.index) {
      // A snapshot that covers the entry was installed meanwhile. Raft still counts configuration changes.
      if (entry.kind === EntryKind.confChange) this.#raft.applyConfChange(decodeConfChange(entry.data));
      this.#raft.applied(entry.index);
      return undefined;
    }
    assert(entry.index === this.#applied.index + 1, 'entries are applied without a gap');
    const { frozen } = this.#descriptor;
    const isFrozen = frozen !== undefined && entry.kind === EntryKind.normal;
    if (isFrozen && mergeStepIn(entry.data)?.kind !== 'thaw') {
      this.#proposals.refuse(entry);
      this.#applyMark(entry);
      return undefined;
    }
    // For every kind of entry: this fails the waiters of other proposals at its index.
    const sink = this.#proposals.take(entry);
    if (entry.kind === EntryKind.confChange) {
      this.#applyConfChange(entry);
      return undefined;
    }
    if (entry.data.length === 0) {
      this.#applyMark(entry);
      return undefined;
    }
    const command = new CommandReader(entry.data);
    this.#clock.observe(command.lastRevision);
    this.#proposals.upgrade(command.version);
    const mark = markAt(entry, this.#applied, command);
    this.#clock.time.observe(mark.timeMs);
    const outdated = isOutdated(command, this.#descriptor);
    const descriptor = describedBy(command, this.#descriptor, outdated, this.locks.held.size > 0);
    const created = descriptor === undefined ? undefined : createdBy(command, this.#descriptor);
    const pending = this.#stateMachine.apply(command, mark, sink, descriptor, created);
    if (pending === undefined) {
      this.#finish(entry, mark, descriptor);
      return undefined;
    }
    const { merging } = this.#descriptor;
    return pending.then(() => {
      const { end } = this.#descriptor;
      this.#finish(entry, mark, descriptor);
      if (command.onlyOp(MutationKind.merge) !== undefined) {
        this.#hasStepped = true;
        if (merging === undefined || this.#descriptor.end === end) return;
        this.#tap?.widened(mark.revision);
        this.#absorbed.push(merging.right);
        return;
      }
      if (created === undefined) return;
      // The closed revision now ignores the locks that went to the other range. Watches of its keys must end before
      // they learn of that revision, or they would resume after the writes of those transactions.
      this.#tap?.narrowed(this.#descriptor);
      this.#reportProgress();
      this.#created.push({ range: created, given: this.#stateMachine.given ?? NO_TRANSACTIONS });
    });
  }

  /** The entry only advances the applied position. */
  #applyMark(entry: Entry): void {
    const mark = markAt(entry, this.#applied);
    this.#stateMachine.applyMark(mark);
    this.#finish(entry, mark);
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
    this.#stateMachine.follow(descriptor);
    this.#proposals.generation = descriptor.generation % 2 ** 32;
    this.#isMember = hasMember(descriptor.conf, this.#raft.id);
    this.#isVoter = hasVoter(descriptor.conf, this.#raft.id);
  }

  /** @param descriptor the changed descriptor; undefined: unchanged */
  #finish(entry: Entry, mark: AppliedMark, descriptor?: RangeDescriptor): void {
    if (descriptor !== undefined) this.#describe(descriptor);
    this.#applied = mark;
    this.#observer.applied?.(this.#descriptor.id, entry);
    this.#raft.applied(entry.index);
  }
}
