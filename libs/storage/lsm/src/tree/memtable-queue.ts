import { type DiskError, isDiskFull } from '@holdfast/io';
import { BrokenError, ClosedError } from '../errors.ts';
import type { LogPosition } from '../log/log-recovery.ts';
import type { Memtable } from '../memtable/memtable.ts';
import { MemtablePool } from '../memtable/memtable-pool.ts';
import type { WriteBatch } from '../memtable/write-batch.ts';
import type { EmptySpans } from '../read/empty-spans.ts';
import { View } from '../read/view.ts';
import type { VersionSet } from '../version/version-set.ts';
import type { StallReason, TreeListener } from './events.ts';
import { flushMemtable, type FlushWorld } from './flush.ts';
import type { Horizon } from '../version/horizon.ts';

export interface QueueWorld extends FlushWorld {
  readonly emptySpans: EmptySpans;
  readonly emit: TreeListener;
  readonly horizon: () => Horizon;
  /** Where a replay of the WAL must begin when all data older than these memtables are in tables. */
  readonly walFirst: (remaining: readonly Memtable[]) => LogPosition | undefined;
  /** Deletes the reserve file for a full disk. False when there is none. */
  readonly releaseReserve: () => Promise<boolean>;
  /** Called after a flush has been installed. */
  readonly onFlushed: () => void;
}

/** While the disk is full, one of this many calls of `writable` tries a flush. */
const RETRY_CALLS = 1_024;

interface Stall {
  readonly reason: StallReason;
  readonly promise: Promise<void>;
  /** Resolves with `promise`, and also when the disk is full. */
  readonly relief: Promise<void>;
  readonly relieve: () => void;
  readonly end: (error?: unknown) => void;
}

/**
 * The active memtable, the full ones that wait for their flush (oldest first), and the current view of readers, which
 * changes when a memtable is full and when a version is installed.
 *
 * Also has the health of the tree: after a failed flush or manifest nothing is written any more.
 */
export class MemtableQueue {
  /** The last compaction failed because the disk was full. */
  compactionLacksSpace = false;
  readonly #world: QueueWorld;
  readonly #versions: VersionSet;
  readonly #pool: MemtablePool;
  readonly #marks: Map<number, Uint8Array>;
  #active: Memtable;
  /** Newest first. */
  #full: readonly Memtable[] = [];
  #view: View;
  #flushing: Promise<void> | undefined;
  /** The running flush goes on with the active memtable when no full one waits. */
  #isActiveDue = false;
  #stall: Stall | undefined;
  #broken: { readonly error: unknown } | undefined;
  #isClosed = false;
  /** The reason of the last failed flush, if it can be tried again. */
  #diskFull: DiskError | undefined;
  #checks = 0;

  constructor(world: QueueWorld) {
    this.#world = world;
    this.#versions = world.versions;
    const { memtableBytes, memtableQueueMax } = world.options;
    this.#pool = new MemtablePool(memtableBytes, memtableQueueMax, world.compactor.flush !== undefined);
    this.#marks = new Map(world.versions.state.marks);
    this.#active = this.#pool.take(0);
    this.#view = this.#newView();
  }

  get view(): View {
    return this.#view;
  }

  /** The newest mark of each group. */
  get marks(): ReadonlyMap<number, Uint8Array> {
    return this.#marks;
  }

  get fullCount(): number {
    return this.#full.length;
  }

  /** See `Tree.isNearStall`. */
  get isNearStall(): boolean {
    const { memtableQueueMax } = this.#world.options;
    return this.#full.length >= Math.max(1, memtableQueueMax - 1) || this.level0Headroom !== undefined;
  }

  /** See `Tree.level0Headroom`. */
  get level0Headroom(): number | undefined {
    const { level0CompactionTables, level0SlowdownTables } = this.#world.options;
    const [level0 = []] = this.#versions.current.levels;
    if (2 * level0.length < level0CompactionTables + level0SlowdownTables) return undefined;
    return level0SlowdownTables - level0.length;
  }

  /** See `Tree.isNearStallForSpace`. */
  get isNearStallForSpace(): boolean {
    return this.isDiskFull && 2 * this.#active.bytes >= this.#world.options.memtableBytes;
  }

  /** The last flush found no space, and none has succeeded since. */
  get isDiskFull(): boolean {
    return this.#diskFull !== undefined;
  }

  /** Bytes of records and nodes in all memtables. */
  get bytes(): number {
    return this.#full.reduce((sum, memtable) => sum + memtable.bytes, this.#active.bytes);
  }

  /** @throws BrokenError, ClosedError. */
  checkWritable(): void {
    if (this.#isClosed) throw new ClosedError('the tree');
    if (this.#broken !== undefined) throw new BrokenError('the tree', this.#broken.error);
  }

  /** @param position the batch's position in the WAL, or an earlier one; undefined without a WAL. */
  apply(batch: WriteBatch, position?: LogPosition): void {
    if (!this.#active.hasSpace(batch) || this.#isFullEarly()) this.#rotate(batch.byteLength);
    const active = this.#active;
    if (active.isEmpty && position !== undefined) active.walFirst = position;
    const tombstones = active.rangeTombstones.length;
    try {
      active.apply(batch, this.#marks, this.#world.emptySpans);
    } catch (error) {
      // The memtable can have a part of the batch, which must never reach a table.
      this.break(error);
      throw new BrokenError('the tree', error);
    }
    if (active.rangeTombstones.length > tombstones) this.refreshView();
  }

  writable(): Promise<void> | undefined {
    // A core has no timer, so the calls of writers serve as one.
    if (this.#diskFull !== undefined && ++this.#checks % RETRY_CALLS === 0) this.startFlush();
    if (this.#stall !== undefined) return this.#stall.promise;
    const reason = this.#stallReason();
    if (reason === undefined) return undefined;
    this.#stall = newStall(reason);
    this.#world.emit({ type: 'stall-begin', reason });
    return this.#stall.promise;
  }

  /**
   * As {@link writable}, for writers that get an error from a full disk: the promise does not wait for space.
   * @throws DiskError with code `ENOSPC`: writes must wait for a successful flush, and this call starts one.
   */
  writableUnlessFull(): Promise<void> | undefined {
    const stall = this.writable();
    if (stall === undefined || this.#stall === undefined) return stall;
    if (this.#diskFull === undefined) return this.#stall.relief;
    this.startFlush();
    throw this.#diskFull;
  }

  /** Flushes everything applied so far. Calls during a flush share the next one. */
  async flush(): Promise<void> {
    this.checkWritable();
    const last = this.#active.isEmpty ? this.#full[0] : this.#active;
    this.retireActive();
    this.startFlush();
    await this.#flushing;
    this.checkWritable();
    const isLeft = last !== undefined && (last === this.#active || this.#full.includes(last));
    if (this.#diskFull !== undefined && isLeft) throw this.#diskFull;
  }

  /** Flushes everything applied so far, and frees the memory of all memtables. */
  async releaseMemory(): Promise<void> {
    // The next memtable gets new memory, which is used as it is filled.
    this.#pool.clear();
    await this.flush();
    this.#pool.clear();
  }

  /**
   * Starts to flush everything applied so far; during a flush, or while one waits for space, when that has ended. Otherwise a few
   * small memtables would fill the queue, and writes would stall.
   */
  retireActive(): void {
    if (this.#active.isEmpty) return;
    if (this.#flushing === undefined && this.#full.length === 0) return this.#rotate(0);
    this.#isActiveDue = true;
    this.startFlush();
  }

  /**
   * A {@link flush} for a tree that is being closed, after which the next opening replays nothing. Everything is in the
   * WAL by now; during an earlier flush, batches could still be on their way there.
   */
  async flushLast(): Promise<void> {
    await this.flush();
    const walFirst = this.#world.walFirst([this.#active, ...this.#full]);
    const { walSegmentFirst, walOffsetFirst } = this.#versions.state;
    if (walFirst === undefined) return;
    if (walFirst.segment === walSegmentFirst && walFirst.offset === walOffsetFirst) return;
    await this.#versions.install({ walFirst }, () => undefined);
  }

  /** Starts to flush waiting memtables, if no flush runs. Also tries again after a full disk. */
  startFlush(): void {
    if (this.#full.length === 0 || this.#broken !== undefined) return;
    this.#flushing ??= this.#flushAll();
  }

  /** Creates a new view after a change of the version or the memtables. */
  refreshView(): void {
    const before = this.#view;
    this.#view = this.#newView();
    before.release();
  }

  /** Adds the marks of ingested tables. */
  takeMarks(marks: ReadonlyMap<number, Uint8Array>): void {
    for (const [group, mark] of marks) {
      if (mark.length === 0) this.#marks.delete(group);
      else this.#marks.set(group, mark);
    }
  }

  /** Lets writes continue if there is no other reason to stall. */
  endStall(): void {
    const stall = this.#stall;
    if (stall === undefined || this.#stallReason() !== undefined) return;
    this.#stall = undefined;
    this.#world.emit({ type: 'stall-end', reason: stall.reason });
    stall.end();
  }

  /** Stops all writes: the disk may have less than the memory. */
  break(error: unknown): void {
    if (this.#broken !== undefined || this.#isClosed) return;
    this.#broken = { error };
    this.#versions.keepFiles();
    this.#world.emit({ type: 'broken', error });
    this.#stall?.end(new BrokenError('the tree', error));
    this.#stall = undefined;
  }

  /** Waits for the running flush. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stall?.end(new ClosedError('the tree'));
    this.#stall = undefined;
    await this.#flushing;
  }

  #newView(): View {
    return new View([this.#active, ...this.#full], this.#versions.current, (memtable) => {
      if (!this.#isClosed) this.#pool.give(memtable);
    });
  }

  /** Only in a simulator, and only when no write would stall because of it. */
  #isFullEarly(): boolean {
    return this.#full.length === 0 && !this.#active.isEmpty && this.#world.options.buggify('memtable-full');
  }

  #rotate(bytesNeeded: number): void {
    if (!this.#active.isEmpty) this.#full = [this.#active, ...this.#full];
    this.#isActiveDue = false;
    this.#active = this.#pool.take(bytesNeeded);
    this.refreshView();
    this.startFlush();
  }

  /** Flushes full memtables until there is none. Never rejects. */
  async #flushAll(): Promise<void> {
    // Not in the turn of `apply`: the flush starts after the caller has yielded.
    await Promise.resolve();
    try {
      for (;;) {
        if (this.#full.length === 0 && this.#isActiveDue) this.#rotate(0);
        const memtable = this.#full.at(-1);
        if (memtable === undefined || this.#isClosed || this.#broken !== undefined) return;
        if (!(await this.#tryFlush(memtable))) return;
      }
    } finally {
      // In the same turn as the last check: a later call finds either a flush that goes on, or none.
      this.#flushing = undefined;
    }
  }

  /** False: the disk is full, or the tree broken. */
  async #tryFlush(memtable: Memtable): Promise<boolean> {
    try {
      await this.#flushOne(memtable);
      return true;
    } catch (error) {
      // No data is lost: the memtables stay, writes stall, reads continue.
      if (!isDiskFull(error) || !this.#versions.isHealthy) this.break(error);
      else if (await this.#world.releaseReserve()) return true;
      else this.#fullDisk(error);
      return false;
    }
  }

  #fullDisk(error: DiskError): void {
    this.#diskFull = error;
    this.#world.emit({ type: 'disk-full', error });
    this.#stall?.relieve();
  }

  async #flushOne(memtable: Memtable): Promise<void> {
    const { emit, horizon, walFirst, onFlushed } = this.#world;
    const bytes = memtable.bytes;
    emit({ type: 'flush-begin', bytes });
    const remaining = [...this.#full.slice(0, -1), this.#active];
    const tables = await flushMemtable(this.#world, memtable, horizon(), walFirst(remaining), () => {
      this.#full = this.#full.filter((other) => other !== memtable);
      this.refreshView();
    });
    this.#diskFull = undefined;
    const fileBytes = tables.reduce((sum, table) => sum + table.fileBytes, 0);
    emit({ type: 'flush-end', bytes, tables: tables.length, fileBytes });
    this.endStall();
    onFlushed();
  }

  #stallReason(): StallReason | undefined {
    const { memtableQueueMax, level0StallTables } = this.#world.options;
    if (this.#full.length >= memtableQueueMax) return 'memtables';
    const [level0 = []] = this.#versions.current.levels;
    if (level0.length < level0StallTables) return undefined;
    // Only further writes can delete data, and so make the space that the compaction waits for.
    if (this.compactionLacksSpace) return undefined;
    // Level 0 cannot be compacted past a damaged table until that is repaired. Slow reads are better than no writes.
    return level0.some(({ damage }) => damage !== undefined) ? undefined : 'level-0';
  }
}

function newStall(reason: StallReason): Stall {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  promise.catch(() => undefined);
  const relief = Promise.withResolvers<void>();
  promise.then(relief.resolve, relief.reject);
  relief.promise.catch(() => undefined);
  const { promise: relieved, resolve: relieve } = relief;
  return {
    reason,
    promise,
    relief: relieved,
    relieve,
    end: (error) => (error === undefined ? resolve() : reject(error)),
  };
}
