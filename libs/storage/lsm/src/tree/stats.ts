import type { CacheStats } from '../cache/block-cache.ts';
import type { CompactionTotals } from '../compaction/compaction-driver.ts';
import type { View } from '../read/view.ts';
import type { PointReadStats } from '../read/point-read.ts';
import type { TableMeta } from '../table/table-info.ts';
import type { Version } from '../version/version.ts';
import type { ScanStats } from '../read/cursor.ts';

export interface LevelStats {
  readonly tables: number;
  readonly bytes: number;
  /** The part of the bytes that newer versions in the same tables supersede, and tombstones; an estimate. */
  readonly obsoleteBytes: number;
  readonly entries: number;
  readonly tombstones: number;
}

/** Figures of a tree, counted since it was opened. */
export interface TreeStats {
  readonly levels: readonly LevelStats[];
  /** Bytes of records and indexes in memtables, and the number of full ones that wait. */
  readonly memtableBytes: number;
  readonly memtablesWaiting: number;
  /** Bytes of indexes and filters of open tables that are not mapped. */
  readonly tableMemoryBytes: number;
  readonly tablesOpen: number;
  readonly blockCache: CacheStats;
  /** The sum of the above: the memory of the tree itself. Compaction threads have their own buffers. */
  readonly memoryBytes: number;
  readonly reads: Readonly<PointReadStats & ScanStats>;
  readonly compaction: Readonly<CompactionTotals>;
  readonly flushedBytes: number;
  readonly rangeTombstones: number;
  /** Parts of the key space that cannot be read, see `Tree.quarantine`. */
  readonly damagedSpans: number;
  /** Bytes written to tables per flushed byte: 1 without compactions. */
  readonly writeAmplification: number;
  /** Size of all tables relative to the deepest non-empty level: about the cost of obsolete data. */
  readonly spaceAmplification: number;
}

/** The sources of the figures. */
export interface StatsSources {
  readonly version: Version;
  readonly memtables: { readonly bytes: number; readonly fullCount: number; readonly view: View };
  readonly tables: { readonly bytes: number; readonly openCount: number };
  readonly blockCache: CacheStats;
  readonly reads: Readonly<PointReadStats & ScanStats>;
  readonly compaction: Readonly<CompactionTotals>;
  readonly flushedBytes: number;
}

export function treeStats(sources: StatsSources): TreeStats {
  const { version, memtables, tables, compaction, flushedBytes } = sources;
  const levels = levelStats(version);
  return {
    levels,
    memtableBytes: memtables.bytes,
    memtablesWaiting: memtables.fullCount,
    tableMemoryBytes: tables.bytes,
    tablesOpen: tables.openCount,
    blockCache: sources.blockCache,
    memoryBytes: memtables.bytes + tables.bytes + sources.blockCache.bytes,
    reads: { ...sources.reads },
    compaction: { ...compaction },
    flushedBytes,
    rangeTombstones: memtables.view.rangeTombstones.length,
    damagedSpans: version.damagedSpans.length,
    writeAmplification: flushedBytes === 0 ? 1 : (flushedBytes + compaction.bytesWritten) / flushedBytes,
    spaceAmplification: spaceAmplification(levels),
  };
}

function levelStats(version: Version): readonly LevelStats[] {
  return version.levels.map((level) => {
    const stats = { tables: level.length, bytes: 0, obsoleteBytes: 0, entries: 0, tombstones: 0 };
    for (const { meta } of level) {
      stats.bytes += meta.fileBytes;
      stats.obsoleteBytes += estimateObsoleteBytes(meta);
      stats.entries += meta.entries;
      stats.tombstones += meta.tombstones;
    }
    return stats;
  });
}

export function spaceAmplification(levels: readonly LevelStats[]): number {
  const total = levels.reduce((sum, { bytes }) => sum + bytes, 0);
  const deepest = levels.findLast(({ bytes }) => bytes > 0)?.bytes ?? 0;
  return deepest === 0 ? 1 : total / deepest;
}

/** An estimate, as if all entries had the same size. */
export function estimateObsoleteBytes({ fileBytes, entries, tombstones, superseded = 0 }: TableMeta): number {
  return entries === 0 ? 0 : Math.round((fileBytes * (tombstones + superseded)) / entries);
}
