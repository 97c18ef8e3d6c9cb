import { assert, type Buggify, neverBuggify } from '@holdfast/io';
import type { LsmBuggifyPoint } from '../buggify.ts';
import type { BlockCodec, Compression } from '../table/codec.ts';
import { LEVEL_COUNT } from '../limits.ts';

export interface TreeOptions {
  /** Bytes of records in a memtable before it is flushed. Default 32 MiB. */
  readonly memtableBytes?: number;
  /** Full memtables that may wait for their flush before writes stall. Default 2. */
  readonly memtableQueueMax?: number;
  /** Bytes of cached blocks. Mapped tables use the cache for compressed blocks only. Default 64 MiB. */
  readonly blockCacheBytes?: number;
  /** Number of open tables: one file each, and its index and filter in memory. Default 1000. */
  readonly openTablesMax?: number;
  /**
   * Bytes of indexes and filters of open tables in memory. Above it, the least recently used table is closed. Default 1
   * GiB.
   */
  readonly tableMemoryBytes?: number;
  /** Bytes of a data block before compression. Default 4 KiB. */
  readonly blockBytes?: number;
  /** Entries between restart points. Default 4. */
  readonly restartInterval?: number;
  /** Bloom filter bits per key; 0 for none. Default 10: about 1 % false positives. */
  readonly bloomBitsPerKey?: number;
  /** Compression of each level. The last entry applies to all deeper levels. Default none. */
  readonly compression?: readonly Compression[];
  /** Available codecs. Must include all of `compression`, and those of existing tables. */
  readonly codecs?: readonly BlockCodec[];
  /** Size of the tables that compaction writes. Default 8 MiB. */
  readonly tableBytes?: number;
  /** Number of tables in level 0 that starts a compaction. Default 4. */
  readonly level0CompactionTables?: number;
  /** Number of tables in level 0 at which writes stall. Default 20. */
  readonly level0StallTables?: number;
  /**
   * Number of tables in level 0 by which a writer that watches `Tree.level0Headroom` has slowed down as far as it can. Default and
   * maximum: `level0StallTables`.
   */
  readonly level0SlowdownTables?: number;
  /** Size of level 1 when it is the base level. Default 64 MiB. */
  readonly levelBaseBytes?: number;
  /** Ratio between the sizes of neighbouring levels. Default 10. */
  readonly levelRatio?: number;
  /**
   * Limit of bytes per second for compactions; 0 for none. Trees that share a `Compactor` with threads share the limit.
   * Their flushes count too, but do not wait. Lifted while level 0 has more than half of
   * `level0SlowdownTables`. Needs `clock`. Default 0.
   */
  readonly compactionBytesPerSecond?: number;
  /** Most bytes read at once when a scan finds no blocks in memory. Default 128 KiB. */
  readonly readAheadBytes?: number;
  /** Number of versions that a cursor reads before it yields to the event loop. Needs `clock`. Default 2048. */
  readonly readsPerTurn?: number;
  /** A cursor remembers runs of at least this many consecutive deleted keys. Default 32. */
  readonly emptyKeysMin?: number;
  /**
   * Map tables into memory, where possible. Without `syncReads`, only blocks in the page cache are read from the mapping.
   * Merges read ahead instead. Default true.
   */
  readonly mmap?: boolean;
  /** Read missing blocks on the calling thread, so that reads never return a promise. Default false. */
  readonly syncReads?: boolean;
  /** Distinguishes the blocks of different trees: 0 .. 2^21-1. Only used when the tree is created. Default 0. */
  readonly treeId?: number;
  /** Compact only on request. Default false. */
  readonly manualCompaction?: boolean;
  /** Size of a WAL segment. Default 16 MiB. */
  readonly walSegmentBytes?: number;
  /**
   * Size of a file that is deleted when the disk is full, so that flushes and compaction can finish. Created in the
   * background; 0 for none. Default 0.
   */
  readonly reserveBytes?: number;
  /** Events that a simulator causes early. */
  readonly buggify?: Buggify<LsmBuggifyPoint>;
}

export type ResolvedOptions = Required<TreeOptions>;

const MIB = 2 ** 20;

/** Adds the defaults. Invalid values are an assertion failure. */
export function resolveOptions(options: TreeOptions = {}): ResolvedOptions {
  const resolved: ResolvedOptions = {
    memtableBytes: 32 * MIB,
    memtableQueueMax: 2,
    blockCacheBytes: 64 * MIB,
    openTablesMax: 1_000,
    tableMemoryBytes: 1024 * MIB,
    blockBytes: 4_096,
    restartInterval: 4,
    bloomBitsPerKey: 10,
    compression: ['none'],
    codecs: [],
    tableBytes: 8 * MIB,
    level0CompactionTables: 4,
    level0StallTables: 20,
    level0SlowdownTables: Infinity,
    levelBaseBytes: 64 * MIB,
    levelRatio: 10,
    compactionBytesPerSecond: 0,
    readAheadBytes: 128 * 1024,
    readsPerTurn: 2_048,
    emptyKeysMin: 32,
    mmap: true,
    syncReads: false,
    treeId: 0,
    manualCompaction: false,
    walSegmentBytes: 16 * MIB,
    reserveBytes: 0,
    buggify: neverBuggify,
    ...options,
  };
  assert(
    resolved.memtableBytes >= 4_096 && resolved.memtableBytes <= 2 ** 31,
    'memtableBytes is 4 KiB .. 2 GiB',
  );
  assert(resolved.blockBytes >= 64 && resolved.blockBytes <= MIB, 'blockBytes is 64 B .. 1 MiB');
  assert(resolved.restartInterval >= 1 && resolved.restartInterval <= 1_024, 'restartInterval is 1 .. 1024');
  assert(resolved.bloomBitsPerKey >= 0 && resolved.bloomBitsPerKey <= 32, 'bloomBitsPerKey is 0 .. 32');
  assert(resolved.tableBytes >= 1_024 && resolved.tableBytes <= 2 ** 30, 'tableBytes is 1 KiB .. 1 GiB');
  assert(resolved.levelRatio >= 2, 'levelRatio is at least 2');
  assert(resolved.level0CompactionTables >= 1, 'level 0 is compacted from one table on');
  assert(
    resolved.level0StallTables > resolved.level0CompactionTables,
    'writes stall after compaction has begun',
  );
  assert(resolved.treeId >= 0 && resolved.treeId < 2 ** 21, 'treeId has 21 bits');
  for (const name of resolved.compression) {
    const isKnown = name === 'none' || resolved.codecs.some((codec) => codec.name === name);
    assert(isKnown, `compression ${name} has a codec`);
  }
  return {
    ...resolved,
    level0SlowdownTables: Math.min(resolved.level0SlowdownTables, resolved.level0StallTables),
  };
}

export function codecOfLevel(options: ResolvedOptions, level: number): BlockCodec | undefined {
  assert(level < LEVEL_COUNT, 'a level exists');
  const { compression, codecs } = options;
  const name = compression[Math.min(level, compression.length - 1)] ?? 'none';
  return codecs.find((codec) => codec.name === name);
}
