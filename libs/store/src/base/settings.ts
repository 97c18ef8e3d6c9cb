import { type Buggify, neverBuggify, type Random, randomFraction } from '@holdfast/io';
import { SEGMENT_BYTES_DEFAULT, type TreeOptions } from '@holdfast/lsm';
import { COMMAND_VERSION_MAX, type CommandVersion } from './format-version.ts';
import type { WatchLimits } from './watch-limits.ts';
import type { StoreBuggifyPoint } from './buggify.ts';

const MIB = 2 ** 20;
/** Length of a tick in milliseconds: the time unit of elections and heartbeats. */
export const TICK_MS = 50;

export interface NodeSettings {
  /** Ticks without a message of the leader after which a follower starts an election. */
  readonly electionTicks: number;
  /** Ticks between heartbeats. */
  readonly heartbeatTicks: number;
  /**
   * Ticks without work after which a leader puts its range to sleep: no heartbeats until there is work. More than
   * `electionTicks`.
   */
  readonly quiesceTicks: number;
  /**
   * Fewest ranges that a periodic check visits. A node with more visits those that are awake, and the others in turns.
   */
  readonly visitsMin: number;
  /** Bytes of running requests; further ones are rejected with `HF_OVERLOADED`. */
  readonly inFlightBytesMax: number;
  /** How long old versions of a key stay readable, in milliseconds. */
  readonly retentionMs: number;
  /** Bytes of entries kept for lagging followers, per range. */
  readonly logKeepBytes: number;
  /** Above this, entries are dropped although a member still needs them: it will get a snapshot. Per range. */
  readonly logBytesMax: number;
  /** Above this, ranges whose entries are in the oldest segment drop them. Bytes without compression, per node. */
  readonly logDiskBytesKeep: number;
  /** Above this they do so even if a member lags. Bytes, per node. */
  readonly logDiskBytesMax: number;
  /**
   * Which voters start the elections of a new cluster. `together`: one node for all ranges, so that they share batches,
   * syncs and frames. Best while one node can serve the load, and always on one machine. `spread`: in turn, to
   * distribute the load over several machines. Only with `together`, nodes of one machine gather their leaders again.
   */
  readonly leaders: 'together' | 'spread';
  /**
   * Time after which the replicas of a dead node are replaced, in milliseconds. Longer than a restart of a machine,
   * because a copy of all its data costs more than some minutes with one replica less.
   */
  readonly replaceAfterMs: number;
  /**
   * Age of an open disk operation at which the node ends if its peers are healthy, in milliseconds; 0: never. Peers need about ten
   * seconds to report that their disks are stalled too.
   */
  readonly diskStallExitMs: number;
  /** When a range is split. */
  readonly splitAt: SplitLimits;
  /**
   * The share of its processor from which a node is busy, and gives load to others. Below it, the node serves its ranges without
   * delay, and they share syncs and frames. The other limits of load are in proportion to it.
   */
  readonly busyLoad: number;
  /** How long two ranges must have been small and quiet before they are merged, in milliseconds. */
  readonly mergeAfterMs: number;
  /**
   * When ranges change to the formats of a new release: as soon as all their members can read them, or after an operator has
   * finalized the upgrade (`MembershipChange.finalize`).
   */
  readonly finalize: 'automatic' | 'manual';
  /**
   * Memory of the process under a lasting load of writes, in bytes: approximately, and without mapped tables, which the
   * system can reclaim.
   */
  readonly memoryBytes: number;
  /** Size of the memtables. Default: that of {@link treeOptions}. */
  readonly memtableBytes?: number;
  /** Size of a segment of the node log. Default: that of the log. */
  readonly segmentBytes?: number;
  /** First keys of the ranges of the default keyspace, used at the first start of a cluster. */
  readonly splits?: readonly string[];
  /** Format of commands in a new cluster. Default: the newest. Tests of upgrades use older ones. */
  readonly commandVersion: CommandVersion;
  /** Limits for the cost of watches. Default: DEFAULT_WATCH_LIMITS. */
  readonly watch?: Partial<WatchLimits>;
  /** Approximate number of rows per step of an index build or a split, which delays the writes of its range. */
  readonly stepRows: number;
  /** When the replicas of leaderless keyspaces are compared. */
  readonly leaderless: {
    /** Time between two comparisons with the same replica, in milliseconds. */
    readonly compareEveryMs: number;
    /** After this time, a write that has not reached a replica counts as missing there. Milliseconds. */
    readonly settledAfterMs: number;
  };
  /** Whether leaderless replicas remember which writes another one has missed. Otherwise only anti-entropy repairs them. */
  readonly hintedHandoff: boolean;
  /** Rare events, for simulators only. */
  readonly buggify: Buggify<StoreBuggifyPoint>;
}

export const DEFAULT_SETTINGS: NodeSettings = {
  electionTicks: 20,
  heartbeatTicks: 2,
  quiesceTicks: 40,
  visitsMin: 64,
  inFlightBytesMax: 64 * 1024 * 1024,
  retentionMs: 10 * 60 * 1000,
  logKeepBytes: 4 * 1024 * 1024,
  logBytesMax: 64 * 1024 * 1024,
  logDiskBytesKeep: 64 * 1024 * 1024,
  logDiskBytesMax: 512 * 1024 * 1024,
  leaders: 'together',
  replaceAfterMs: 5 * 60 * 1000,
  diskStallExitMs: 60_000,
  memoryBytes: 448 * MIB,
  splitAt: { bytesMax: 512 * MIB },
  busyLoad: 0.7,
  mergeAfterMs: 5 * 60 * 1000,
  finalize: 'automatic',
  stepRows: 1000,
  leaderless: { compareEveryMs: 10 * 60 * 1000, settledAfterMs: 10_000 },
  hintedHandoff: true,
  commandVersion: COMMAND_VERSION_MAX,
  buggify: neverBuggify,
};

/** Limits of the log while the node is idle: only entries that are in no table or that a member is known to need. */
export const IDLE_LOG_LIMITS = { logKeepBytes: 0, logDiskBytesKeep: 0 } as const;

/**
 * Limits of the log while the disk is nearly full. The entries of the current segment stay, because dropping them frees no disk space,
 * and a member that needs a snapshot in their place may have no space for it.
 */
export const SHORT_LOG_LIMITS = { logDiskBytesKeep: 0 } as const;

/** Memory of a node without data: the runtime, its threads and their buffers. */
const EMPTY_NODE_BYTES = 176 * MIB;
/**
 * Memory for each byte of a memtable: one is filled and one flushed, the log has their entries again, and frames that
 * have not been collected.
 */
const MEMORY_PER_MEMTABLE = 8;
const MEMTABLE_BYTES_MIN = 4 * MIB;
/** Part of the memory for the indexes and filters of open tables. */
const TABLES_SHARE = 4;
/** Memtables are randomly smaller by up to this fraction. */
const MEMTABLE_JITTER = 0.3;
const MEMTABLE_BYTES_MAX = 64 * MIB;
/** Tables of level 0 that start its merge, with memtables of the full size. */
const LEVEL0_TABLES = 8;
/** A read probes the filter of each table there, and a scan reads a block of each. */
const LEVEL0_TABLES_MAX = 16;
/** Writes are throttled as far as possible when level 0 has this many times the tables that start its merge. */
const LEVEL0_SLOWDOWN_FACTOR = 2.5;
/** Likewise for a stall of all writes, which only a compaction without any progress should cause. Slow reads are better than that. */
const LEVEL0_STALL_FACTOR = 8;
/**
 * Smaller disks get smaller memtables, tables and segments: level 0 has several memtables, the log has the same data
 * again, and a merge writes them once more before it frees space.
 */
const DISK_BYTES_FULL_SIZE = 64 * MEMTABLE_BYTES_MAX;

/**
 * Options of a node's tree that differ from the defaults of the engine. Log and tables share a disk, and clients wait
 * for the log. Larger memtables and wider merges rewrite data less often, and merges are slowed down while the tree
 * permits it.
 *
 * All replicas of a range have the same writes. With memtables of equal size they would all flush at the same time, and
 * slow down every majority.
 */
export function treeOptions(random: Random, diskBytes: number, memoryBytes: number): TreeOptions {
  const fullMemtableBytes = scaled(MEMTABLE_BYTES_MAX, MIB, diskBytes);
  const memtableBytesMax = Math.min(
    fullMemtableBytes,
    Math.max(MEMTABLE_BYTES_MIN, Math.floor((memoryBytes - EMPTY_NODE_BYTES) / MEMORY_PER_MEMTABLE)),
  );
  return {
    tableMemoryBytes: Math.floor(memoryBytes / TABLES_SHARE),
    memtableBytes: Math.round(memtableBytesMax * (1 - MEMTABLE_JITTER * randomFraction(random))),
    tableBytes: scaled(8 * MIB, MIB, diskBytes),
    levelBaseBytes: scaled(64 * MIB, 4 * MIB, diskBytes),
    ...level0Limits(memtableBytesMax / fullMemtableBytes),
    compactionBytesPerSecond: 64 * MIB,
  };
}

/**
 * Each merge of level 0 rewrites the next level. With memtables down to half the full size, it is not more frequent.
 * @param memtableShare size of the memtables, relative to full ones
 */
export function level0Limits(
  memtableShare = 1,
): Required<Pick<TreeOptions, 'level0CompactionTables' | 'level0SlowdownTables' | 'level0StallTables'>> {
  const tables = Math.min(LEVEL0_TABLES_MAX, Math.round(LEVEL0_TABLES / memtableShare));
  return {
    level0CompactionTables: tables,
    level0SlowdownTables: Math.ceil(LEVEL0_SLOWDOWN_FACTOR * tables),
    level0StallTables: LEVEL0_STALL_FACTOR * tables,
  };
}

/** Size of log segments for a disk of this size. */
export function logSizes(diskBytes: number): { readonly segmentBytes: number } {
  return { segmentBytes: scaled(SEGMENT_BYTES_DEFAULT, 2 * MIB, diskBytes) };
}

/** The default size for large disks, a fraction of it for small ones. */
function scaled(bytes: number, bytesMin: number, diskBytes: number): number {
  return Math.max(bytesMin, Math.floor(bytes * Math.min(1, diskBytes / DISK_BYTES_FULL_SIZE)));
}

export interface SplitLimits {
  /** Bytes above which a range is split. */
  readonly bytesMax: number;
  /** False: a range is not split because of its indexes. For tests of the limits of one range. Default: true. */
  readonly byIndexes?: boolean;
}
