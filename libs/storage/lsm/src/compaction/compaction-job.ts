import { assert, type Clock, compareBytes, type Disk, type Kernels } from '@holdfast/io';
import { BlockCache } from '../cache/block-cache.ts';
import { Table, TableCache } from '../cache/table-cache.ts';
import { CompactionAbortedError } from '../errors.ts';
import { compareRanges } from '../read/compare.ts';
import { Merge } from '../read/merge.ts';
import type { BlockCodec, Compression } from '../table/codec.ts';
import { openRun } from '../table/run-cursor.ts';
import type { TableMeta } from '../table/table-info.ts';
import type { RangeTombstone } from '../version/range-tombstones.ts';
import { LocalRateLimit, turnQueue, type RateLimit } from './rate-limit.ts';
import { VersionFilter } from './version-filter.ts';
import { writeRun } from './write-run.ts';
import type { Horizon } from '../version/horizon.ts';

/** The keys of a table, both ends included. */
export interface TableBounds {
  readonly smallestKey: Uint8Array;
  readonly largestKey: Uint8Array;
}

/** What a job needs to write tables. */
interface TableJob extends Horizon {
  readonly directory: string;
  readonly rangeTombstones: readonly RangeTombstone[];
  readonly blockBytes: number;
  readonly restartInterval: number;
  readonly bloomBitsPerKey: number;
  readonly compression: Compression;
  /** The job may use the file numbers `numberFirst .. numberFirst + numberCount - 1`. */
  readonly numberFirst: number;
  readonly numberCount: number;
  /** The binding of the file with number n is `bindingBase + n`. */
  readonly bindingBase: number;
}

/** A merge as plain data, which a message can carry to another thread. */
export interface CompactionJob extends TableJob {
  /** Newest first; tables of a run are in key order and do not overlap. */
  readonly runs: readonly (readonly TableMeta[])[];
  /** Key ranges of the tables below the output level, by level, each level sorted. */
  readonly deeper: readonly (readonly TableBounds[])[];
  readonly tableBytes: number;
  /** For the bottom level: no new table has keys on both sides of this one. */
  readonly cutKey?: Uint8Array | undefined;
  /** Limit of bytes written per second; 0: none. Needs a clock. */
  readonly bytesPerSecond: number;
}

export interface CompactionResult {
  readonly tables: readonly TableMeta[];
  readonly entriesRead: number;
  readonly entriesWritten: number;
}

/** The environment of a job. */
export interface CompactionWorld {
  readonly disk: Disk;
  readonly kernels: Kernels;
  readonly codecs: readonly BlockCodec[];
  /** For the rate limit, and for turns of the event loop when nothing is written. */
  readonly clock?: Clock;
  /** Called between chunks. True ends the job with a {@link CompactionAbortedError}. */
  readonly isCancelled?: () => boolean;
  /** Called after each chunk with its bytes. */
  readonly onWritten?: (bytes: number) => void;
  /** Called for each data block that is written, with its last key, which is valid during the call. */
  readonly onBlock?: (lastKey: Uint8Array, bytes: number) => void;
  /** Shared with other jobs that write to the same disk. Default: each job has a limit of its own. */
  readonly rateLimit?: RateLimit;
}

/** Runs merges: on this thread ({@link InlineCompactor}) or on another one. */
export interface Compactor {
  /**
   * When it resolves, the new tables are durable, but their names are not. Files of a failed job are orphans.
   * @throws CorruptionError, DiskError; CompactionAbortedError when it was cancelled or its thread has ended.
   */
  run(job: CompactionJob): Promise<CompactionResult>;
  /**
   * Writes a memtable. Without this method, and after an abort, the tree flushes on its own thread.
   * @throws DiskError; CompactionAbortedError.
   */
  flush?(job: FlushJob): Promise<CompactionResult>;
  /** Asks a running job to end soon. It may still succeed. */
  cancel?(job: CompactionJob): void;
}

/** Merges on the calling thread, in slices of about a millisecond between awaited writes. */
export class InlineCompactor implements Compactor {
  readonly #world: CompactionWorld;
  readonly #cancelled = new WeakSet<CompactionJob>();

  constructor(world: CompactionWorld) {
    this.#world = world;
  }

  run(job: CompactionJob): Promise<CompactionResult> {
    return runCompaction(job, { ...this.#world, isCancelled: () => this.#cancelled.has(job) });
  }

  cancel(job: CompactionJob): void {
    this.#cancelled.add(job);
  }
}

const READ_AHEAD_BYTES = 1024 * 1024;
const OPEN_TABLES = { tables: 10_000, bytes: 16 * 1024 * 1024 };
/** Large blocks pass through a cache. All others are read ahead without it. */
const CACHE_BYTES = 256 * 1024;
/** Largest overlap of one output table with the next level, in tables. Bounds the next compaction of that table. */
const DEEPER_OVERLAP_TABLES_MAX = 10;

/** Runs a job. For implementations of {@link Compactor}. */
export async function runCompaction(job: CompactionJob, world: CompactionWorld): Promise<CompactionResult> {
  const { disk, kernels, codecs, clock, isCancelled, onWritten, onBlock } = world;
  const checkCancelled = (): void => {
    if (isCancelled?.() === true) throw new CompactionAbortedError('cancelled');
  };
  const limit = clock === undefined ? undefined : (world.rateLimit ?? new LocalRateLimit(clock));
  const pace =
    clock === undefined || limit === undefined
      ? undefined
      : turnQueue(clock, limit, job.bytesPerSecond, checkCancelled);
  const cache = new BlockCache(CACHE_BYTES);
  // Inputs are not mapped: V8 counts mapped files as its own memory and would collect the whole heap of this thread for
  // every second table, with helper threads that compete with the tree's thread.
  const context = { disk, kernels, cache, codecs, syncReads: false, mmap: false };
  const tables = new TableCache(job.directory, context, OPEN_TABLES);
  const cursorOptions = { tables, cache, readAheadBytes: READ_AHEAD_BYTES, isBulk: true };
  const sources = job.runs.flatMap((run) =>
    openRun(
      run.map((meta) => new Table(meta)),
      cursorOptions,
    ),
  );
  const merge = new Merge(sources);
  const filter = new VersionFilter(job, job.rangeTombstones, bottomTest(job.deeper));
  let number = job.numberFirst;
  try {
    return await writeRun(merge, filter, {
      disk,
      kernels,
      directory: job.directory,
      table: { ...job, codec: codecs.find(({ name }) => name === job.compression), onBlock },
      fileBytesTarget: job.tableBytes,
      nextNumber: () => {
        assert(number < job.numberFirst + job.numberCount, 'a job has numbers enough for its tables');
        return number++;
      },
      getBinding: (fileNumber) => job.bindingBase + fileNumber,
      cutsBefore: job.cutKey === undefined ? overlapCutter(job.deeper[0] ?? []) : keyCutter(job.cutKey),
      pace: (bytes) => {
        checkCancelled();
        onWritten?.(bytes);
        return pace?.(bytes);
      },
      pause: () => {
        checkCancelled();
        return clock === undefined ? undefined : new Promise<void>((resolve) => clock.defer(resolve));
      },
    });
  } finally {
    merge.close();
    await tables.closeAll();
  }
}

/** Keys arrive in ascending order, so each level is scanned once. */
function bottomTest(deeper: readonly (readonly TableBounds[])[]) {
  const positions = deeper.map(() => 0);
  return (key: Uint8Array, keyStart: number, keyEnd: number): boolean => {
    for (const [i, level] of deeper.entries()) {
      let position = positions[i]!;
      while (position < level.length && isBehind(key, keyStart, keyEnd, level[position]!.largestKey))
        position++;
      positions[i] = position;
      const interval = level[position];
      if (interval === undefined) continue;
      const { smallestKey } = interval;
      if (compareRanges(smallestKey, 0, smallestKey.length, key, keyStart, keyEnd) <= 0) return false;
    }
    return true;
  };
}

/** True when the current table overlaps too many tables of the next level. */
function overlapCutter(below: readonly TableBounds[]) {
  let position = 0;
  let passed = 0;
  return (key: Uint8Array, keyStart: number, keyEnd: number): boolean => {
    while (position < below.length && isBehind(key, keyStart, keyEnd, below[position]!.largestKey)) {
      position++;
      passed++;
    }
    if (passed < DEEPER_OVERLAP_TABLES_MAX) return false;
    passed = 0;
    return true;
  };
}

/** True for the first key from the bound on. */
function keyCutter(bound: Uint8Array) {
  let isPassed = false;
  return (key: Uint8Array, keyStart: number, keyEnd: number): boolean =>
    !isPassed && (isPassed = compareRanges(key, keyStart, keyEnd, bound, 0, bound.length) >= 0);
}

function isBehind(key: Uint8Array, keyStart: number, keyEnd: number, bound: Uint8Array): boolean {
  return compareRanges(key, keyStart, keyEnd, bound, 0, bound.length) > 0;
}

/** The key ranges of tables, sorted. */
export function toTableBounds(tables: readonly { readonly meta: TableMeta }[]): readonly TableBounds[] {
  const intervals = tables.map(({ meta: { smallestKey, largestKey } }) => ({ smallestKey, largestKey }));
  return intervals.sort((a, b) => compareBytes(a.smallestKey, b.smallestKey));
}

/** A full memtable to write as tables of level 0. */
export interface FlushJob extends TableJob {
  /** The memtable's records, which do not change until the job ends. Another thread may read them. */
  readonly records: Uint8Array<SharedArrayBuffer>;
  /** Number of records to write. */
  readonly count: number;
  /** The addresses of the records in `records`, in key order, in parts. Can be iterated once. */
  readonly order: Iterable<Uint32Array>;
  /** Limit of bytes written per second, for merges beside this job; 0: none. A flush itself never waits. */
  readonly bytesPerSecond: number;
}
