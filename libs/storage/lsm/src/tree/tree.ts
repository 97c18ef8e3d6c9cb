import { type Disk, type DiskLock, isDiskFull, type Kernels, type KeyInterval } from '@holdfast/io';
import type { BlockCache } from '../cache/block-cache.ts';
import type { TableCache } from '../cache/table-cache.ts';
import { CompactionDriver } from '../compaction/compaction-driver.ts';
import { totalBytes } from '../compaction/pick-compaction.ts';
import { ClosedError, type CorruptionError } from '../errors.ts';
import type { LogCondition } from '../log/log-options.ts';
import { WriteBatch } from '../memtable/write-batch.ts';
import { copiedEntries, type CopiedEntry } from '../read/copied-entries.ts';
import type { Cursor, CursorOptions, ScanStats } from '../read/cursor.ts';
import { EmptySpans } from '../read/empty-spans.ts';
import { type OutlinePoint, sampleOutline } from '../read/outline.ts';
import { spanBytes } from '../read/span-bytes.ts';
import { ViewReader } from '../read/view-reader.ts';
import type { DamagedSpan } from '../version/damaged-spans.ts';
import type { VersionSet } from '../version/version-set.ts';
import { writeCheckpoint } from './checkpoint.ts';
import { markClean } from './clean-shutdown.ts';
import { DiskReserve } from './disk-reserve.ts';
import type { TreeEvent, TreeListener } from './events.ts';
import { MemtableQueue } from './memtable-queue.ts';
import { noteDamage, takeOut } from './quarantine.ts';
import type { TreeOpenOptions } from './open-options.ts';
import { openWorld } from './open-world.ts';
import type { ResolvedOptions } from './options.ts';
import { shortenReplay } from './shorten-replay.ts';
import { type Reads, Snapshot } from './snapshot.ts';
import { spaceNeeded } from './space-needed.ts';
import { treeStats, type TreeStats } from './stats.ts';
import {
  exportRange,
  ingestTables,
  type IngestOptions,
  type IngestWorld,
  type RangeExport,
} from './transfer.ts';
import { TableLoader } from './table-loader.ts';
import type { TreeWorld } from './tree-world.ts';
import { Wal } from './wal.ts';
import type { LogPosition } from '../log/log-recovery.ts';
import {
  higherHorizon,
  type Horizon,
  type HorizonHold,
  horizonOfKey,
  NO_HORIZON,
} from '../version/horizon.ts';

/**
 * A log-structured merge tree: sorted keys with versions, on a {@link Disk}.
 *
 * Keys have 1 .. KEY_BYTES_MAX bytes and are in byte order. A version is (key, revision); the caller chooses the
 * revision, an integer below 2^53. Reads find the newest version at or below a revision, in whatever order versions
 * were written. But a put must not be hidden only by a deletion from an earlier batch: a compaction drops a tombstone when no
 * deeper level has its key, and the put would then become visible.
 *
 * Without a WAL, `apply` becomes durable with a flush. The *marks* in the batches say how far that is: after a crash
 * the tree has exactly the batches up to the {@link durableMark} of each group, and the caller applies the rest again
 * from its own log.
 */
export class Tree implements Reads {
  /** Adds tables of many sorted puts. */
  readonly loader: TableLoader;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #kernels: Kernels;
  readonly #options: ResolvedOptions;
  readonly #lock: DiskLock;
  readonly #tables: TableCache;
  readonly #cache: BlockCache;
  readonly #versions: VersionSet;
  readonly #emptySpans: EmptySpans;
  readonly #reader: ViewReader;
  readonly #memtables: MemtableQueue;
  readonly #compaction: CompactionDriver;
  readonly #reserve: DiskReserve;
  readonly #emit: TreeListener;
  readonly #scans: ScanStats = { versionsSkipped: 0 };
  #wal: Wal | undefined;
  #horizon = NO_HORIZON;
  #flushedBytes = 0;
  #isClosed = false;

  private constructor(world: TreeWorld) {
    const { disk, directory, kernels, options, tables, cache, versions } = world;
    this.#disk = disk;
    this.#directory = directory;
    this.#kernels = kernels;
    this.#options = options;
    this.#lock = world.lock;
    this.#tables = tables;
    this.#cache = cache;
    this.#versions = versions;
    this.#emptySpans = new EmptySpans();
    const cursors = { ...options, turns: world.turns, emptySpans: this.#emptySpans, stats: this.#scans };
    this.#reader = new ViewReader(tables, cache, options.readAheadBytes, cursors);
    const emit = (event: TreeEvent): void => {
      if (event.type === 'flush-end') this.#flushedBytes += event.fileBytes;
      if (event.type === 'compaction-end') this.#memtables.compactionLacksSpace = false;
      if (event.type === 'compaction-failed') this.#memtables.compactionLacksSpace = isDiskFull(event.error);
      // Only after a success: while the disk is full, the space is needed elsewhere.
      const isSuccess = event.type === 'flush-end' || event.type === 'compaction-end';
      if (isSuccess && !this.#memtables.isDiskFull) this.#reserve.fill();
      world.emit(event);
    };
    this.#emit = emit;
    // Every flush and compaction writes a second manifest, besides its tables.
    this.#reserve = new DiskReserve(disk, directory, () =>
      options.reserveBytes === 0 ? 0 : Math.max(options.reserveBytes, Math.ceil(1.5 * this.#markBytes)),
    );
    const releaseReserve = this.#reserve.release.bind(this.#reserve);
    const horizon = (): Horizon => this.#horizon;
    this.#memtables = new MemtableQueue({
      disk,
      directory,
      kernels,
      options,
      versions,
      emptySpans: this.#emptySpans,
      compactor: world.compactor,
      emit,
      horizon,
      walFirst: (remaining) => this.#wal?.first(remaining),
      releaseReserve,
      onFlushed: () => this.#flushed(),
    });
    this.#compaction = new CompactionDriver({
      disk,
      directory,
      options,
      versions,
      compactor: world.compactor,
      emit,
      horizon,
      onInstalled: () => this.#memtables.refreshView(),
      onProgress: () => {
        this.#memtables.startFlush();
        this.#memtables.endStall();
      },
      onCorruption: (error) => this.#reportDamage(error),
      releaseReserve,
      onBroken: (error) => this.#memtables.break(error),
    });
    this.loader = new TableLoader({
      world: this.#ingestWorld(new Map()),
      memtables: this.#memtables,
      compaction: this.#compaction,
      turns: world.turns,
      checkOpen: () => this.#checkOpen(),
    });
  }

  /**
   * Opens the tree in a directory, or creates one.
   *
   * @throws CorruptionError when the content is damaged (nothing is changed then); DiskError, with code `ELOCKED` when
   * another process has the directory.
   */
  static async open(open: TreeOpenOptions): Promise<Tree> {
    let report = (error: CorruptionError): void => open.onEvent?.({ type: 'corruption', error });
    const world = await openWorld(open, (error) => report(error));
    try {
      const tree = new Tree(world);
      report = (error) => tree.#reportDamage(error);
      if (open.wal === true) await tree.#openWal(world.logCondition);
      tree.#reserve.fill();
      tree.#compaction.poke();
      return tree;
    } catch (error) {
      await world.lock.release();
      throw error;
    }
  }

  // ---- Writing

  /**
   * Writes a batch into the memtable: atomic, synchronous, visible at once, durable with the next flush. Copies the
   * bytes of the batch. Call {@link writable} first, because `apply` never waits.
   *
   * @throws BrokenError after a disk failure; ClosedError.
   */
  apply(batch: WriteBatch): void {
    this.#checkOpen();
    this.#memtables.checkWritable();
    if (batch.count > 0) this.#memtables.apply(batch);
  }

  /**
   * Undefined: writes may continue. A promise: flushes or compactions lag behind. Await it before the next `apply`, so
   * that the memory of the tree stays bounded. It rejects when the tree breaks or closes.
   */
  writable(): Promise<void> | undefined {
    this.#checkOpen();
    this.#memtables.checkWritable();
    return this.#memtables.writable();
  }

  /**
   * Writes will stall if the active memtable fills up before the running flush ends, or level 0 is halfway from its compaction to
   * a stall. Writers of bulk data can slow down now, so that others do not have to wait later.
   */
  get isNearStall(): boolean {
    return this.#memtables.isNearStall;
  }

  /**
   * `level0SlowdownTables` minus the number of tables in level 0, which can be negative. Undefined while level 0 is less than halfway
   * from `level0CompactionTables` to that limit.
   */
  get level0Headroom(): number | undefined {
    return this.#memtables.level0Headroom;
  }

  /** A flush waits for disk space, and the active memtable is half full. A stall would last until there is space. */
  get isNearStallForSpace(): boolean {
    return this.#memtables.isNearStallForSpace;
  }

  /** The durable end of the WAL; undefined without one. */
  get walEnd(): LogPosition | undefined {
    return this.#wal?.durablePosition;
  }

  /**
   * Writes a batch through the WAL (only with `wal: true`), and waits while the tree is not `writable`. When the
   * promise resolves, the batch is visible and with the operating system, so it survives the end of the process. With
   * `sync` it is also durable, and not visible earlier; without, it becomes durable soon afterwards. Writes of one turn
   * share one write and one sync.
   *
   * The batch's bytes are copied before the call returns.
   *
   * @throws DiskError with code `ENOSPC` when there is no space: the batch is not applied, reads continue, and a later
   * write succeeds when there is space; BrokenError, ClosedError. Thrown directly or as the rejection of the promise.
   */
  write(batch: WriteBatch, { sync }: { readonly sync: boolean }): Promise<void> {
    this.#checkOpen();
    this.#memtables.checkWritable();
    if (this.#wal === undefined) throw new ClosedError('the WAL (the tree was opened without one)');
    if (batch.count === 0) return Promise.resolve();
    const stall = this.#memtables.writableUnlessFull();
    const written = this.#wal.write(batch, sync);
    return stall === undefined ? written : Promise.all([stall, written]).then(() => undefined);
  }

  /**
   * Deletes the keys in `[start, end)` (undefined: unbounded) for readers at `revision` and later, at the same cost for
   * any number of keys. Durable like a batch: with the next flush, or through the WAL if there is one.
   */
  async deleteRange(
    start: Uint8Array | undefined,
    end: Uint8Array | undefined,
    revision: number,
  ): Promise<void> {
    const batch = new WriteBatch(256);
    batch.deleteRange(start, end, revision);
    if (this.#wal === undefined) this.apply(batch);
    else await this.write(batch, { sync: true });
  }

  /**
   * Informs readers that about `keys` keys, all of `[start, end)`, were just deleted at this revision, so that they can
   * skip them.
   */
  rememberEmpty(start: Uint8Array, end: Uint8Array, revision: number, keys: number): void {
    if (keys >= this.#options.emptyKeysMin)
      this.#emptySpans.learn(start.slice(), end.slice(), revision, 0, keys);
  }

  /**
   * Makes everything applied so far durable in tables. Also retries a compaction that a full disk has stopped.
   * @throws DiskError with code `ENOSPC`: nothing is lost, free space and call again; BrokenError, ClosedError.
   */
  flush(): Promise<void> {
    this.#checkOpen();
    this.#compaction.poke();
    return this.#memtables.flush();
  }

  /**
   * Allows the tree to drop versions of a key older than its newest one at or below `revision`, and tombstones. Never
   * decreases. Starts at 0 (nothing is dropped) whenever the tree is opened. Reads below the {@link horizon} are
   * undefined. `REVISION_MAX` keeps only the newest version of each key.
   *
   * @param holds in key order: intervals whose horizon rises only to a lower revision
   */
  setHorizon(revision: number, holds?: readonly HorizonHold[]): void {
    if (revision <= this.#horizon.horizon && this.#horizon.holds === undefined) return;
    this.#horizon = higherHorizon(this.#horizon, { horizon: revision, holds });
    this.#compaction.horizonRose();
  }

  /**
   * Reads below this revision are undefined, because versions may have been dropped since the tree was created, or
   * before tables were ingested.
   */
  get horizon(): number {
    return Math.max(this.#horizon.horizon, this.#versions.state.horizon);
  }

  /** The {@link horizon} of one key, which is lower if a hold has covered it without interruption. */
  horizonOf(key: Uint8Array): number {
    return Math.max(horizonOfKey(this.#horizon, key), horizonOfKey(this.#versions.state, key));
  }

  /**
   * Flushes, then merges everything that overlaps `[start, end)` (undefined: unbounded) into the deepest level. Drops
   * what the horizon allows.
   *
   * @throws CorruptionError: the inputs are unchanged; DiskError, BrokenError, ClosedError.
   */
  async compactRange(start?: Uint8Array, end?: Uint8Array): Promise<void> {
    await this.flush();
    await this.#compaction.compactRange(start, end);
  }

  /** Resolves when no compaction is running or due. For tests and benchmarks. */
  compactionIdle(): Promise<void> {
    return this.#compaction.idle();
  }

  // ---- Reading

  /**
   * The newest version of a key at or below `revision` (default: the newest); undefined when there is none or it is a
   * tombstone. Returns a promise only when a block or a table must be read from disk.
   *
   * The value is a view, possibly of shared memory. It is valid until the next call on this tree or until the caller
   * awaits. After a promise it is a copy for the caller.
   *
   * @throws CorruptionError, DiskError: directly or as the rejection of the promise.
   */
  get(key: Uint8Array, revision?: number): ReturnType<Reads['get']> {
    this.#checkOpen();
    return this.#reader.get(this.#memtables.view, Number.MAX_SAFE_INTEGER, key, revision);
  }

  /**
   * Like {@link get}, without a new object: the result and its bytes are valid until the next call on this tree or
   * until the caller awaits. After a promise they belong to the caller.
   */
  find(key: Uint8Array, revision?: number): ReturnType<Reads['find']> {
    this.#checkOpen();
    return this.#reader.find(this.#memtables.view, Number.MAX_SAFE_INTEGER, key, revision);
  }

  /** Like {@link get}, without the value and with tombstones, for compare-and-set. */
  latest(key: Uint8Array, revision?: number): ReturnType<Reads['latest']> {
    this.#checkOpen();
    return this.#reader.latest(this.#memtables.view, Number.MAX_SAFE_INTEGER, key, revision);
  }

  /**
   * One result per key, in order, all at the same state. The values are copies, several in one buffer. Returns a
   * promise only when data must be read from disk; `keys` must not change until it settles.
   */
  multiGet(keys: readonly Uint8Array[], revision?: number): ReturnType<Reads['multiGet']> {
    this.#checkOpen();
    const { view } = this.#memtables;
    return this.#reader.multiGet(view, view.top, keys, revision);
  }

  /** A cursor over the current state. The caller must close it. */
  iterator(options?: CursorOptions): Cursor {
    this.#checkOpen();
    const { view } = this.#memtables;
    return this.#reader.iterator(view, view.top, this.#emptySpans, options);
  }

  /** Copies of the entries of a range: convenient, but slower than a cursor. */
  scan(options?: CursorOptions): AsyncGenerator<CopiedEntry, void, void> {
    return copiedEntries(() => this.iterator(options));
  }

  /** An estimate of the content of `[start, end)`, see {@link OutlinePoint}. Does not read the disk. */
  outline(start: Uint8Array, end: Uint8Array, pointsMax?: number): readonly OutlinePoint[] {
    this.#checkOpen();
    return sampleOutline(this.#memtables.view, start, end, pointsMax);
  }

  /** About how many bytes each span takes, on disk and in memory: see {@link spanBytes}. Reads nothing from the disk. */
  spanBytes(spans: readonly KeyInterval[]): Float64Array {
    this.#checkOpen();
    return spanBytes(this.#memtables.view, spans);
  }

  /** The current state, until the snapshot is released. */
  snapshot(): Snapshot {
    this.#checkOpen();
    const { view } = this.#memtables;
    return new Snapshot(this.#reader, view.acquire(), view.top, this.#emptySpans);
  }

  // ---- Marks

  /** The newest mark applied for a group. */
  mark(group: number): Uint8Array | undefined {
    return this.#memtables.marks.get(group);
  }

  /** The mark in tables and manifest: everything up to it survives a crash, so earlier log entries can be dropped. */
  durableMark(group: number): Uint8Array | undefined {
    return this.#versions.state.marks.get(group);
  }

  /** Groups with a mark, ascending. */
  markedGroups(): readonly number[] {
    return [...this.#memtables.marks.keys()].sort((a, b) => a - b);
  }

  // ---- Whole trees and parts of them

  /**
   * Flushes, then creates a tree with the same content in `directory`, which must not have one. Uses hard links: both
   * trees share the files until compaction replaces them. Durable when it returns.
   */
  async checkpoint(directory: string): Promise<void> {
    await this.flush();
    await writeCheckpoint(this.#disk, this.#directory, directory, this.#versions, this.#kernels);
  }

  /**
   * Writes all versions in `[start, end)` (undefined: unbounded), including tombstones, as tables into `directory`,
   * numbered from 1. Any tree can {@link ingest} them.
   */
  async exportRange(directory: string, start?: Uint8Array, end?: Uint8Array): Promise<RangeExport> {
    this.#checkOpen();
    const { view } = this.#memtables;
    const { horizon, holds } = this.#versions.state;
    const world = { disk: this.#disk, kernels: this.#kernels, options: this.#options, horizon, holds };
    const bounds = { ...(start === undefined ? {} : { start }), ...(end === undefined ? {} : { end }) };
    return exportRange(world, view, this.#reader.bulkSources(view, view.top, bounds), directory, start, end);
  }

  /**
   * Adds tables from {@link exportRange} to the tree, all or none: verifies every checksum, links the files, and makes
   * them visible together with `marks` by one change of the manifest. With `replace`, the previous data in those ranges
   * are removed by the same change; the caller must not write to them meanwhile.
   *
   * @throws CorruptionError for a damaged file, or a damaged table of the tree that exceeds the replaced ranges (also
   * an event); the tree is then unchanged.
   */
  async ingest(paths: readonly string[], options: IngestOptions = {}): Promise<void> {
    await this.flush();
    const world = this.#ingestWorld(options.marks ?? new Map());
    await this.#compaction.exclusively(() => ingestTables(world, paths, options));
  }

  /**
   * Removes all versions in some intervals, like {@link ingest} without tables.
   *
   * @param select returns the intervals. It is called after earlier ingestions and compactions have ended, which can take seconds, so
   * that it can spare the keys that have come into use meanwhile. Nothing that is written after that call is removed.
   * @param marks become current and durable with the removal
   */
  async excise(
    select: () => readonly KeyInterval[],
    marks: ReadonlyMap<number, Uint8Array> = new Map(),
  ): Promise<void> {
    await this.flush();
    const world = this.#ingestWorld(marks);
    await this.#compaction.exclusively(() => ingestTables(world, [], { marks, replace: select() }));
  }

  #ingestWorld(marks: ReadonlyMap<number, Uint8Array>): IngestWorld {
    return {
      disk: this.#disk,
      directory: this.#directory,
      kernels: this.#kernels,
      options: this.#options,
      versions: this.#versions,
      onCorruption: (error) => this.#reportDamage(error),
      onInstalled: () => {
        this.#emptySpans.clear();
        this.#memtables.takeMarks(marks);
        this.#memtables.refreshView();
      },
    };
  }

  // ---- Damage

  /**
   * Removes a damaged table from the tree. Its file is kept as `<name>.damaged`. From now on every read of a key in its
   * span throws {@link CorruptionError}, even if other tables have the key, and compaction continues. This survives a
   * restart. Does nothing when the tree does not have this table.
   *
   * To repair the tree from a replica, listen for `corruption` events with a `table` and call this. Then, for each of
   * the {@link damagedSpans}, {@link exportRange} the same keys from a healthy tree and {@link ingest} the tables with
   * `replace`, and with `marks` if they are from another time. Replaced ranges are readable at once, and can be
   * repaired one by one.
   *
   * @throws DiskError, BrokenError, ClosedError.
   */
  quarantine(table: number): Promise<void> {
    this.#checkOpen();
    return this.#compaction.exclusively(() =>
      takeOut(this.#disk, this.#directory, this.#versions, table, () => this.#memtables.refreshView()),
    );
  }

  /** Keys that cannot be read until they are replaced, see {@link quarantine}. Empty in a healthy tree. */
  damagedSpans(): readonly DamagedSpan[] {
    return this.#versions.current.damagedSpans;
  }

  /** Free disk space that flushes and compactions may need. */
  get spaceNeeded(): number {
    const { tableBytes } = this.#options;
    const { limits } = this.#compaction;
    return spaceNeeded(this.#versions.current, this.#memtables.bytes, tableBytes, limits) + this.#markBytes;
  }

  /** Bytes of all tables and memtables. */
  get storedBytes(): number {
    return this.#versions.current.levels.reduce(
      (sum, level) => sum + totalBytes(level),
      this.#memtables.bytes,
    );
  }

  /** Marks are the part of the manifest that can be large in a small tree. */
  get #markBytes(): number {
    let bytes = 0;
    for (const mark of this.#memtables.marks.values()) bytes += mark.length;
    return bytes;
  }

  /** Bytes in memory that are not in tables yet. */
  get unflushedBytes(): number {
    return this.#memtables.bytes;
  }

  /** A {@link flush} for a tree without much work: also frees the memory of its memtables. */
  async releaseMemory(): Promise<void> {
    this.#checkOpen();
    await this.#memtables.releaseMemory();
  }

  /**
   * Reports that the disk is nearly full, or no longer. The tree then frees space wherever possible, at the cost of
   * more writing.
   */
  saveSpace(isShort: boolean): void {
    this.#compaction.saveSpace(isShort);
  }

  stats(): TreeStats {
    return treeStats({
      version: this.#versions.current,
      memtables: this.#memtables,
      tables: this.#tables,
      blockCache: this.#cache.stats,
      reads: { ...this.#reader.stats, ...this.#scans },
      compaction: this.#compaction.totals,
      flushedBytes: this.#flushedBytes,
    });
  }

  /**
   * Waits for running work and releases everything. With a WAL, large memtables are flushed first, so that the next
   * opening has little to replay. Without one, unflushed batches are lost as after a crash: call {@link flush} first if
   * necessary. Cursors and snapshots become invalid.
   */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#wal !== undefined) await shortenReplay(this.#wal, this.#memtables, this.#versions);
    await this.#memtables.close();
    // After the last flush, which drops segments.
    await this.#wal?.close();
    await this.#compaction.stop(new ClosedError('the tree'));
    await this.#reserve.close();
    await this.#versions.close();
    await this.#tables.closeAll();
    if (this.#wal?.isDurable === true && this.#versions.isHealthy)
      await markClean(this.#disk, this.#directory);
    await this.#lock.release();
  }

  async #openWal(condition: LogCondition): Promise<void> {
    const { walSegmentFirst, walOffsetFirst } = this.#versions.state;
    this.#wal = await Wal.open(
      {
        disk: this.#disk,
        directory: this.#directory,
        kernels: this.#kernels,
        segmentBytes: this.#options.walSegmentBytes,
        first: { segment: walSegmentFirst, offset: walOffsetFirst },
        onBatch: (batch, position) => this.#memtables.apply(batch, position),
        condition,
      },
      (batch, position) => this.#memtables.apply(batch, position),
      (error) => this.#memtables.break(error),
    );
  }

  #flushed(): void {
    this.#compaction.poke();
    this.#wal
      ?.truncateBefore(this.#versions.state.walSegmentFirst)
      .catch((error: unknown) => this.#memtables.break(error));
  }

  #reportDamage(error: CorruptionError): void {
    const table = noteDamage(this.#versions.current, error);
    this.#emit(table === undefined ? { type: 'corruption', error } : { type: 'corruption', error, table });
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new ClosedError('the tree');
  }
}
