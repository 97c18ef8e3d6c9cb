import { asError, EMPTY_BYTES, AdmissionQueue, toDataView, writeU53 } from '@holdfast/io';
import { READS_MIN, type Tree, type ValueView } from '@holdfast/lsm';
import { isMergedRequest } from '@holdfast/query';
import { Pacer } from '@holdfast/expression';
import {
  AnswerFlag,
  Consistency,
  isEvaluated,
  isExport,
  OpKind,
  readExportedVersions,
  readTouchedKeys,
  SCAN_BYTES_MAX,
  SCAN_READS_MAX,
  SCAN_ROWS_MAX,
  ScanRowsBuilder,
  wallMsOfRevision,
} from '@holdfast/wire';
import { Exports } from '../export/exports.ts';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import type { Catalog } from '../../control/membership/catalog.ts';
import type { Retention } from '../../control/membership/retention.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { BatchedReadIndex } from '../../range/batched-read-index.ts';
import type { Ranges } from '../../range/ranges.ts';
import { QueryExecutor, toQueryRefusal } from '../query/query-executor.ts';
import type { SourceView } from '../query/tree-source.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import { META_RANGE } from '../../range/bootstrap.ts';
import type { Replica } from '../../range/replica.ts';
import { readExpiry, readStoredValue, type StoredValue } from '../../base/stored-value.ts';
import { dataKey, encodeRecordKey } from '../../base/tree-keys.ts';
import { mayBreak } from '../../base/buggify.ts';
import { type DataCall, OpWait } from '../../base/peers/data-call.ts';
import type { DiskSpaceMonitor } from '../../control/space/disk-space-monitor.ts';
import { type DueVersion, ExpiredValues } from './expired-values.ts';
import { refuseWhatFails } from './failed-read.ts';
import { LARGE_VALUE_BYTES, LargeReads } from './large-reads.ts';
import { MergedReads } from './merged-reads.ts';
import { refuseFuture } from './future-revision.ts';
import { blockerOfRead } from './lock-wait.ts';
import { ReadQuorums } from './read-quorums.ts';
import { ReadRounds } from './read-rounds.ts';
import { refusesMoved } from './refuses-moved.ts';
import { scanRange } from './scan.ts';
import { reachesNextRange, showsOtherRanges } from './shows-other-ranges.ts';
import { hasVersionsAt } from '../../range/local-entry-space.ts';
import { chooseWeakSnapshot } from './weak-snapshot.ts';
import type { ReadView, ReadServer } from './read-view.ts';
import { MaintenanceExecutor } from '../maintenance/maintenance-executor.ts';
import { toMaintenanceRefusal } from '../maintenance/maintenance-refusal.ts';
import { findValidRecord } from '../../range/state/writes/idempotency-record.ts';
import { ReadEnded, ReadSlot } from './read-slot.ts';
import { ConfirmedRanges } from './confirmed-ranges.ts';
import type { Peers } from '../../base/peers/peers.ts';

/** The staleness of a response if it was not measured: the greatest value of the protocol, in milliseconds. */
const STALENESS_UNKNOWN_MS = 0xffff_ffff;

/** Maximum number of unused builders for scan results. */
const IDLE_ROWS_MAX = 16;
/** Each scan has a page in memory, and a single request can contain thousands. */
const SCAN_LIMITS = { slots: 32, startsPerTurn: 32 };
/** The pages of statements share one thread, and each can take 250 ms of it. With more at a time, none would meet its deadline. */
const PAGE_LIMITS = { slots: 8, startsPerTurn: 64 };
/** Verifications, compactions and estimates of sizes have slots of their own, so they neither starve nor keep statements waiting. */
const MAINTENANCE_LIMITS = { slots: 8, startsPerTurn: 8 };

/** Reused, because each response copies it at once. */
const SNAPSHOT = new Uint8Array(8);
const SNAPSHOT_VIEW = toDataView(SNAPSHOT);

type ReadContext = Pick<
  NodeContext,
  'clock' | 'time' | 'hybridClock' | 'tree' | 'kernels' | 'buggify' | 'settings' | 'life' | 'meter'
>;

/** Executes reads: strong ones after a majority has confirmed the leader, others from the applied state. */
export class ReadExecutor implements ReadServer {
  readonly #context: ReadContext;
  readonly #ranges: Pick<Ranges, 'get' | 'wake' | 'values'>;
  readonly #expired: ExpiredValues;
  readonly #retention: Pick<Retention, 'horizon' | 'rowHorizon' | 'recoveredAt' | 'isRecoveryPending'>;
  readonly #readIndex: Pick<BatchedReadIndex, 'observeClocks'>;
  readonly #catalog: Pick<Catalog, 'isStaged' | 'nameFreedAt' | 'refresh'>;
  readonly #quorums: ReadQuorums;
  readonly #confirmed: ConfirmedRanges;
  readonly #queries: QueryExecutor;
  readonly #merged: MergedReads;
  readonly #maintenance: MaintenanceExecutor;
  /** Reused, because they have grown to the size of scan results. */
  readonly #idleRows: ScanRowsBuilder[] = [];
  readonly #scans: AdmissionQueue;
  readonly #exports: Exports;
  readonly #pages: AdmissionQueue;
  readonly #background: AdmissionQueue;
  readonly #large: LargeReads;
  /** The latest revision that a round has closed, by the descriptor that its range had then. */
  readonly #closed = new WeakMap<RangeDescriptor, number>();

  constructor(
    context: ReadContext,
    ranges: Pick<Ranges, 'get' | 'wake' | 'keepAwake' | 'values' | 'at' | 'findLeftNeighbor'>,
    diskSpace: Pick<DiskSpaceMonitor, 'takesDeletions'>,
    retention: Pick<Retention, 'horizon' | 'rowHorizon' | 'recoveredAt' | 'isRecoveryPending'>,
    readIndex: Pick<BatchedReadIndex, 'confirm' | 'confirmComplete' | 'observeClocks'>,
    catalog: Pick<Catalog, 'isStaged' | 'nameFreedAt' | 'refresh'>,
    peers: Pick<Peers, 'roundTripMs'>,
  ) {
    this.#confirmed = new ConfirmedRanges(context, ranges, peers, readIndex);
    this.#catalog = catalog;
    this.#context = context;
    this.#ranges = ranges;
    this.#expired = new ExpiredValues(ranges, diskSpace);
    this.#retention = retention;
    this.#readIndex = readIndex;
    this.#quorums = new ReadQuorums(context, ranges, readIndex);
    const pacer = Pacer.on(context.clock);
    this.#queries = new QueryExecutor(context, ranges, pacer);
    this.#merged = new MergedReads({
      context,
      ranges,
      readIndex,
      quorums: this.#quorums,
      queries: this.#queries,
      closing: this,
    });
    this.#maintenance = new MaintenanceExecutor(context, ranges, pacer);
    this.#exports = new Exports(context, ranges);
    this.#large = new LargeReads(context.clock);
    this.#scans = new AdmissionQueue(context.clock, SCAN_LIMITS);
    this.#pages = new AdmissionQueue(context.clock, PAGE_LIMITS);
    this.#background = new AdmissionQueue(context.clock, MAINTENANCE_LIMITS);
  }

  /**
   * Starts a read. The caller then passes `rounds` to {@link confirm}, in the same turn.
   *
   * @param rounds the strong reads of the call so far
   * @param hasClocks the clock of this node includes those of the others since the read has arrived
   */
  execute(call: DataCall, op: number, replica: Replica, rounds: ReadRounds, hasClocks = false): void {
    const { reader } = call;
    const revision = reader.revision(op);
    if (revision !== 0 && this.#refusesCompacted(call, op, replica, revision)) return;
    const local = this.#localRevision(call, op, replica);
    if (local !== undefined) {
      const nowMs = this.revisionTimeMs(local);
      const served = Consistency.eventual;
      const flags = replica.isLeader ? AnswerFlag.leader : 0;
      this.serve(call, op, replica, {
        served,
        stalenessMs: STALENESS_UNKNOWN_MS,
        nowMs,
        revision: local,
        flags,
      });
      return;
    }
    // A credential that was read now could have lost its revocation, and is not suspended yet.
    if (replica.id === META_RANGE && this.#retention.isRecoveryPending)
      return call.refuse(op, 'HF_UNAVAILABLE');
    const atRevision = revision !== 0 || reader.pinned(op);
    if (!replica.isLeader && (atRevision || !replica.isVoter || replica.isOvertaken)) {
      // Only the leader knows every write in progress that may still get a revision below the requested one. A replica
      // without a vote may be about to leave: it redirects its clients to the others. A replica with
      // a slow disk would delay the read instead of redirecting the client to the new leader.
      call.refuse(op, 'HF_NOT_LEADER', { leaderHint: replica.leader });
      return;
    }
    if (this.#isAboveClock(reader.minRevision)) {
      // Another node may have assigned the minimum.
      if (hasClocks) refuseFuture(call, op, reader.minRevision, this.#context.time);
      else void this.#readIndex.observeClocks().then(() => this.#executeLater(call, op, replica));
      return;
    }
    if (atRevision && this.#servesMerged(call, op, replica)) return;
    if (atRevision && revision === 0 && !hasClocks && this.#showsOtherRanges(call, op, replica)) {
      void this.#readIndex.observeClocks().then(() => this.#executeLater(call, op, replica));
      return;
    }
    if (reader.kind(op) === OpKind.get && revision !== 0 && this.#servesClosed(call, op, replica, revision))
      return;
    const isScan = reader.kind(op) === OpKind.scan;
    if (isScan && revision !== 0 && !hasClocks && this.#servesConfirmed(call, op, replica, revision)) return;
    const round = rounds.of(this, call, replica);
    round.ops.push(op);
    if (!atRevision) return;
    // No later write gets a revision at or below the current clock, and earlier ones must be visible.
    const now = this.#context.hybridClock.now();
    round.pin(now);
    if (isScan && revision === 0 && reachesNextRange(reader, op, replica))
      this.#confirmed.begin(reader, op, replica, now);
  }

  #showsOtherRanges({ reader }: DataCall, op: number, replica: Replica): boolean {
    // The keyspace of an index has no record. The rows that it names are read at the same revision.
    const isOfIndex =
      reader.kind(op) === OpKind.scan && this.#catalog.nameFreedAt(reader.keyspaceId(op)) === undefined;
    return isOfIndex || showsOtherRanges(reader, op, replica);
  }

  closed({ descriptor }: Replica, revision: number): void {
    this.#closed.set(descriptor, Math.max(revision, this.#closed.get(descriptor) ?? 0));
  }

  isClosed(replica: Replica, revision: number): boolean {
    const closed = Math.max(replica.closedRevision, this.#closed.get(replica.descriptor) ?? 0);
    return revision <= closed && !replica.isMerging;
  }

  /** The state at a closed revision is final, so a get of a transaction's snapshot needs no round of its own. */
  #servesClosed(call: DataCall, op: number, replica: Replica, revision: number): boolean {
    if (!this.isClosed(replica, revision)) return false;
    const nowMs = this.revisionTimeMs(revision);
    this.serve(call, op, replica, {
      served: Consistency.strong,
      stalenessMs: 0,
      nowMs,
      revision,
      flags: AnswerFlag.leader,
    });
    return true;
  }

  /** A later page of a listing, whose range may have been confirmed together with the first one. */
  #servesConfirmed(call: DataCall, op: number, replica: Replica, revision: number): boolean {
    const found = this.#confirmed.find(replica, revision);
    void found?.then((isConfirmed) => {
      const view = {
        served: Consistency.strong,
        stalenessMs: 0,
        nowMs: this.revisionTimeMs(revision),
        revision,
        flags: AnswerFlag.leader,
      };
      if (isConfirmed) this.#serveLater(call, op, replica, view);
      else this.#executeLater(call, op, replica);
    });
    return found !== undefined;
  }

  #isAboveClock(revision: number): boolean {
    const { hybridClock } = this.#context;
    return revision > hybridClock.read() && revision > hybridClock.now();
  }

  /** Requests the quorums of the reads that {@link execute} has collected. */
  confirm(rounds: ReadRounds): void {
    this.#quorums.ask(rounds.all);
  }

  #executeAlone(call: DataCall, op: number, replica: Replica, hasClocks = false): void {
    const rounds = new ReadRounds();
    this.execute(call, op, replica, rounds, hasClocks);
    this.confirm(rounds);
  }

  /** Never throws, like {@link serve}. */
  #executeLater(call: DataCall, op: number, replica: Replica): void {
    try {
      if (!call.stillWants(op, this.monotonicMs()) || refusesMoved(call, op, replica)) return;
      this.#executeAlone(call, op, replica, true);
    } catch (error) {
      call.onException(op, 'read', error, 'not_applied');
    }
  }

  /** A request to several ranges needs no round for its first range: `MergedReads` confirms all of them together. */
  #servesMerged(call: DataCall, op: number, replica: Replica): boolean {
    const { reader } = call;
    if (reader.kind(op) !== OpKind.query || !isMergedRequest(reader.value(op))) return false;
    const now = this.#context.hybridClock.now();
    const revision = reader.revision(op) === 0 ? now : reader.revision(op);
    if (revision > now) return false;
    const view = {
      served: Consistency.strong,
      stalenessMs: 0,
      nowMs: this.revisionTimeMs(revision),
      revision,
    };
    this.serve(call, op, replica, { ...view, flags: AnswerFlag.leader });
    return true;
  }

  readAgain(call: DataCall, op: number, replica: Replica): void {
    const revision = call.reader.revision(op);
    call.awaits(op, OpWait.quorum);
    if (revision <= this.#context.hybridClock.now()) this.#executeAlone(call, op, replica);
    else refuseFuture(call, op, revision, this.#context.time);
  }

  revisionTimeMs(revision: number): number {
    const nowMs = this.#context.time.nowMs();
    return revision === 0 ? nowMs : Math.min(nowMs, wallMsOfRevision(revision));
  }

  /**
   * The revision at which this replica serves an eventual read by itself; 0 = its applied state. Undefined for other levels, and
   * when it has not closed the requested or the minimal revision.
   */
  #localRevision({ reader }: DataCall, op: number, replica: Replica): number | undefined {
    if (reader.consistency !== Consistency.eventual) return undefined;
    const revision = reader.revision(op);
    if (revision === 0 && reader.pinned(op)) {
      const { time, tree } = this.#context;
      return chooseWeakSnapshot(reader, op, replica, this.#ranges, {
        nowMs: time.nowMs(),
        horizon: tree.horizon,
        retained: this.#retention.horizon(reader.keyspaceId(op)),
      });
    }
    const floor = Math.max(reader.minRevision, revision);
    return floor === 0 || floor <= replica.closedRevision ? revision : undefined;
  }

  /** Rejects a read if versions at `revision` may have been dropped. */
  #refusesCompacted(call: DataCall, op: number, replica: Replica, revision: number): boolean {
    const { reader } = call;
    const isExported = isExport(reader.kind(op));
    // For a backup, the tree keeps old versions regardless of the retention. It must not continue across a recovery.
    const horizon = isExported
      ? Math.max(this.#context.tree.horizon, this.#retention.recoveredAt)
      : isEvaluated(reader.kind(op)) || isPinnedGet(call, op)
        ? this.#retention.horizon(reader.keyspaceId(op))
        : this.#retention.rowHorizon(reader.keyspaceId(op));
    const after = isExported ? (readExportedVersions(reader.value(op))?.after ?? 0) : 0;
    if ((after === 0 ? revision : after) >= horizon) return false;
    // Without a leader, the closed revision stands still and leaves the retention window. Eventual reads go on.
    const isCutOff = !isExported && reader.consistency === Consistency.eventual && replica.leader === 0;
    if (isCutOff && hasVersionsAt(replica, revision, this.#context.tree.horizon)) return false;
    call.refuse(op, 'HF_COMPACTED', { revision: horizon });
    return true;
  }

  /** While a read waits for a slot, its keys can leave the range or this node, and its versions can be dropped. */
  #refusesAfterWait(call: DataCall, op: number, replica: Replica, { revision }: ReadView): boolean {
    if (refusesMoved(call, op, replica)) return true;
    if (replica.isMember) return revision !== 0 && this.#refusesCompacted(call, op, replica, revision);
    call.refuse(op, 'HF_WRONG_RANGE');
    return true;
  }

  serve(call: DataCall, op: number, replica: Replica, view: ReadView): void {
    try {
      mayBreak(this.#context.buggify, 'read-breaks');
      this.#serve(call, op, replica, view);
    } catch (error) {
      call.onException(op, 'read', error, 'not_applied');
    }
  }

  #serve(call: DataCall, op: number, replica: Replica, view: ReadView): void {
    if (!call.takesAnswer(op)) return;
    // Checked again, because old versions can be dropped during the round.
    if (view.revision !== 0 && this.#refusesCompacted(call, op, replica, view.revision)) return;
    if (this.#waits(call, op, replica, view)) return;
    const { reader } = call;
    if (isExport(reader.kind(op))) {
      call.awaits(op, OpWait.node);
      const exported = this.#exports.read(call, op, replica, view.revision, (value) => {
        // Old versions may have been dropped since.
        if (this.#refusesCompacted(call, op, replica, view.revision)) return;
        const page = { value, contentType: EMPTY_BYTES, expiresAtMs: 0 };
        call.found(op, view.revision, page, view.served, view.stalenessMs, view.flags);
      });
      refuseWhatFails(this.#ranges, call, op, replica, exported);
      return;
    }
    if (replica.descriptor.closed.has(reader.keyspaceId(op))) {
      call.refuse(op, 'HF_KEYSPACE_NOT_FOUND');
      return;
    }
    const requestedRevision = reader.revision(op);
    const freed = requestedRevision === 0 ? 0 : (this.#catalog.nameFreedAt(reader.keyspaceId(op)) ?? 0);
    if (requestedRevision < freed) {
      const detail = 'the keyspace that had this name at that revision was deleted';
      call.refuse(op, 'HF_COMPACTED', { revision: freed, detail });
      return;
    }
    const kind = reader.kind(op);
    if (kind === OpKind.scan) {
      this.#admit(this.#scans, call, op, replica, view, async () => {
        if (this.#large.isBusy(call.port) && !this.#hasTurn(call, op, replica, view, LARGE_VALUE_BYTES / 2))
          return;
        await this.#scan(call, op, replica, view);
      });

      return;
    }
    if (isEvaluated(kind)) {
      const queue = kind === OpKind.maintenance ? this.#background : this.#pages;
      this.#admit(queue, call, op, replica, view, (slot) => this.#evaluate(call, op, replica, view, slot));
      return;
    }
    const key =
      kind === OpKind.lookup
        ? encodeRecordKey(replica.id, reader.key(op))
        : dataKey(reader.keyspaceId(op), reader.key(op));
    const at = view.revision === 0 ? undefined : view.revision;
    // A client that has seen a record of the cluster at this node can rely on the node acting on it. The requested level counts,
    // because a replica that lags behind the minimal revision serves the read as a strong one.
    const isOfRecord =
      kind === OpKind.get &&
      reader.keyspaceId(op) === SYSTEM_KEYSPACE &&
      reader.consistency !== Consistency.strong;
    const read = (): Promise<void> | undefined => {
      // The next read of the tree overwrites this view, so it must not pass through a promise.
      const found = this.#find(key, at);
      return found instanceof Promise
        ? this.#returnLater(call, op, replica, view, key, found)
        : this.#return(call, op, replica, view, key, found);
    };
    if (isOfRecord) call.awaits(op, OpWait.node);
    const pending = isOfRecord
      ? this.#catalog.refresh().then(() => (call.takesAnswer(op) ? read() : undefined))
      : read();
    if (pending !== undefined) refuseWhatFails(this.#ranges, call, op, replica, pending);
  }

  #returnLater(
    call: DataCall,
    op: number,
    replica: Replica,
    view: ReadView,
    key: Uint8Array,
    found: Promise<ValueView | undefined>,
  ): Promise<void> {
    call.awaits(op, OpWait.node);
    // One call can contain thousands of reads, so check again whether the client accepts responses.
    return found.then((version) =>
      call.takesAnswer(op) ? this.#return(call, op, replica, view, key, version) : undefined,
    );
  }

  /** Responds with the version of one key. Returns a promise when its expiry must be recorded first. */
  #return(
    call: DataCall,
    op: number,
    replica: Replica,
    view: ReadView,
    key: Uint8Array,
    version: ValueView | undefined,
  ): Promise<void> | undefined {
    const { served, stalenessMs, nowMs, flags } = view;
    const snapshot = encodeSnapshot(call, op, view);
    if (version === undefined) {
      call.absent(op, served, stalenessMs, flags, snapshot);
      return undefined;
    }
    const { revision } = version;
    const dueMs = readExpiry(version.value, version.valueStart);
    if (dueMs !== 0 && dueMs <= nowMs && !call.reader.includesExpired(op))
      return this.#returnExpired(call, op, replica, view, { key, dueMs, revision });
    const part = selectPart(call.reader.kind(op), version, nowMs, replica, this.#catalog);
    if (part === undefined) {
      call.absent(op, served, stalenessMs, flags);
      return undefined;
    }
    const { length } = part.value;
    if (length >= LARGE_VALUE_BYTES && !this.#hasTurn(call, op, replica, view, length)) return undefined;
    call.found(op, revision, part, served, stalenessMs, flags, snapshot);
    return undefined;
  }

  #returnExpired(
    call: DataCall,
    op: number,
    replica: Replica,
    view: ReadView,
    due: DueVersion,
  ): Promise<void> | undefined {
    const { served, stalenessMs, flags } = view;
    const absent = (): void => call.absent(op, served, stalenessMs, flags, encodeSnapshot(call, op, view));
    if (this.#expired.isHidden(replica, served, due.dueMs)) {
      absent();
      return undefined;
    }
    return this.#expired.hide(call, op, replica, due).then((hidden) => (hidden ? absent() : undefined));
  }

  /** Continues a strong read later, when a transaction that may be complete has written its keys. */
  #waits(call: DataCall, op: number, replica: Replica, view: ReadView): boolean {
    const { served, revision } = view;
    if (served !== Consistency.strong || replica.locks.held.size === 0) return false;
    const settledTo = view.settledTo ?? (revision === 0 ? replica.applied.revision : revision);
    const blocker = blockerOfRead(call.reader, op, replica, settledTo);
    if (blocker === undefined) return false;
    call.awaits(op, OpWait.transaction);
    replica.locks.wait(blocker, () => this.#serveLater(call, op, replica, { ...view, settledTo }));
    return true;
  }

  /** Whether a large value can be added to the response now; otherwise it is read again later. */
  #hasTurn(call: DataCall, op: number, replica: Replica, view: ReadView, bytes: number): boolean {
    if (view.hasTurn === true) return true;
    const later = (): void => this.#serveLater(call, op, replica, { ...view, hasTurn: true });
    if (this.#large.mayRead(call.port, bytes, later)) return true;
    call.awaits(op, OpWait.client);
    return false;
  }

  /** Never throws, like {@link serve}. */
  #serveLater(call: DataCall, op: number, replica: Replica, view: ReadView): void {
    try {
      if (!call.stillWants(op, this.monotonicMs()) || refusesMoved(call, op, replica)) return;
      // A node that has left a range deletes its keys.
      if (replica.isMember) this.serve(call, op, replica, view);
      else call.refuse(op, 'HF_WRONG_RANGE');
    } catch (error) {
      call.onException(op, 'read', error, 'not_applied');
    }
  }

  /** Never throws: damaged data are always reported by a rejection. */
  #find(key: Uint8Array, revision: number | undefined): ReturnType<Tree['find']> {
    try {
      return this.#context.tree.find(key, revision);
    } catch (error) {
      return Promise.reject(asError(error));
    }
  }

  /** Runs a read when it has a slot, if its caller still waits then. */
  #admit(
    queue: AdmissionQueue,
    call: DataCall,
    op: number,
    replica: Replica,
    view: ReadView,
    read: (slot: ReadSlot) => Promise<void>,
  ): void {
    call.awaits(op, OpWait.node);
    const slot = new ReadSlot(queue, this.#context.clock, call, op);
    const done = slot.run(() => (this.#refusesAfterWait(call, op, replica, view) ? undefined : read(slot)));
    refuseWhatFails(this.#ranges, call, op, replica, done);
  }

  async #evaluate(
    call: DataCall,
    op: number,
    replica: Replica,
    view: ReadView,
    slot: ReadSlot,
  ): Promise<void> {
    const { reader } = call;
    const isMaintenance = reader.kind(op) === OpKind.maintenance;
    const defer = (): Promise<void> => new Promise((resolve) => this.#context.clock.defer(resolve));
    const createView = (
      owner: Replica,
      revision: number,
      nowMs = this.revisionTimeMs(revision),
    ): SourceView => ({
      revision,
      nowMs,
      // A repair or a compaction that has begun is finished.
      turn: isMaintenance ? defer : () => defer().then(() => slot.throwIfEnded()),
      monotonicMs: () => this.monotonicMs(),
      hide: (key, dueMs, of) => {
        if (this.#expired.isHidden(owner, view.served, dueMs)) return undefined;
        return this.#expired.hide(call, op, owner, { key, dueMs, revision: of }).then((hidden) => {
          if (!hidden) throw new ReadEnded();
        });
      },
    });
    const { meter } = this.#context;
    // Maintenance is no reason to split or move a range.
    if (!isMaintenance) meter.beginAsync(slot, replica.load.queryTime);
    try {
      let revision = view.revision === 0 ? (view.settledTo ?? replica.applied.revision) : view.revision;
      let value: Uint8Array;
      if (!isMaintenance && isMergedRequest(reader.value(op))) {
        ({ value, revision } = await this.#merged.read(reader, op, slot, createView));
      } else {
        const executor = isMaintenance ? this.#maintenance : this.#queries;
        value = await executor.execute(replica, reader, op, createView(replica, revision, view.nowMs));
      }
      const response = { value, contentType: EMPTY_BYTES, expiresAtMs: 0 };
      call.found(op, revision, response, view.served, view.stalenessMs, view.flags);
    } catch (error) {
      const refusal = isMaintenance ? toMaintenanceRefusal(error) : toQueryRefusal(error);
      if (refusal === undefined) throw error;
      call.refuse(op, refusal.code, { detail: refusal.detail });
    } finally {
      meter.endAsync(slot);
    }
  }

  async #scan(call: DataCall, op: number, replica: Replica, view: ReadView): Promise<void> {
    const rows = this.#idleRows.pop() ?? new ScanRowsBuilder();
    try {
      const { buggify, tree } = this.#context;
      const limits = {
        rows: buggify('short-page') ? 1 : SCAN_ROWS_MAX,
        bytes: SCAN_BYTES_MAX,
        reads: buggify('few-reads') ? READS_MIN : SCAN_READS_MAX,
      };
      const { nowMs } = view;
      const hiding = {
        hiddenMs: this.#expired.isHidden(replica, view.served, nowMs)
          ? nowMs
          : Math.min(nowMs, replica.timeMs),
        hides: (due: DueVersion) => this.#expired.hide(call, op, replica, due),
      };
      await scanRange(tree, replica.descriptor, call, op, view, rows, limits, hiding);
    } finally {
      if (rows.byteLength >= LARGE_VALUE_BYTES) this.#large.count(rows.byteLength);
      rows.reset();
      if (this.#idleRows.length < IDLE_ROWS_MAX) this.#idleRows.push(rows);
    }
  }

  monotonicMs(): number {
    return this.#context.clock.monotonicMs();
  }
}

function isPinnedGet({ reader }: DataCall, op: number): boolean {
  return reader.pinned(op) && reader.kind(op) === OpKind.get;
}

/** The context of the response to a pinned get; undefined for other reads. */
function encodeSnapshot(call: DataCall, op: number, { revision }: ReadView): Uint8Array | undefined {
  if (revision === 0 || !isPinnedGet(call, op)) return undefined;
  writeU53(SNAPSHOT_VIEW, 0, revision);
  return SNAPSHOT;
}

/** The part of a stored value that this kind of read returns, as a view. Undefined for a record that no longer counts. */
function selectPart(
  kind: OpKind,
  { value, valueStart, valueEnd }: ValueView,
  nowMs: number,
  replica: Replica,
  catalog: Pick<Catalog, 'isStaged'>,
): StoredValue | undefined {
  const whole = readStoredValue(value, valueStart, valueEnd);
  if (kind === OpKind.lookup) {
    const record = findValidRecord(value.subarray(valueStart, valueEnd), nowMs, replica.descriptor.closed);
    if (record === undefined) return undefined;
    // Until the switch of a restore, the original of a copied record answers.
    const isCopy = catalog.isStaged(readTouchedKeys(record).at(0)?.keyspace ?? 0);
    return isCopy ? undefined : { ...whole, contentType: EMPTY_BYTES, value: record };
  }
  return kind === OpKind.getRevision ? { ...whole, value: EMPTY_BYTES } : whole;
}
