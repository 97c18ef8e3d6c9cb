import type { Disk, Kernels } from '@holdfast/io';
import type { Compactor, FlushJob } from '../compaction/compaction-job.ts';
import { VersionFilter } from '../compaction/version-filter.ts';
import { writeRun } from '../compaction/write-run.ts';
import { CompactionAbortedError } from '../errors.ts';
import { LEVEL_COUNT } from '../limits.ts';
import type { LogPosition } from '../log/log-recovery.ts';
import type { Memtable } from '../memtable/memtable.ts';
import { OrderedRecords } from '../memtable/ordered-records.ts';
import { Merge } from '../read/merge.ts';
import { TABLE_BYTES_MAX } from '../table/table-format.ts';
import type { TableMeta } from '../table/table-info.ts';
import type { VersionSet } from '../version/version-set.ts';
import { removeTables } from './remove-tables.ts';
import { codecOfLevel, type ResolvedOptions } from './options.ts';
import { type Horizon, NO_HORIZON } from '../version/horizon.ts';

export interface FlushWorld {
  readonly disk: Disk;
  readonly directory: string;
  readonly kernels: Kernels;
  readonly options: ResolvedOptions;
  readonly versions: VersionSet;
  readonly compactor: Compactor;
}

/** A smaller memtable is written faster than it is sent to another thread. */
const ELSEWHERE_BYTES_MIN = 256 * 1024;
/** Memtables and tables have at most 2 GiB each: two tables, and more for the indexes. */
const ELSEWHERE_TABLES_MAX = 4;
/** Loaded records that fill less of a memtable would make too small a table. */
const LOADED_SHARE_MIN = 1 / 4;

/** Records of a memtable that become one run of tables. */
interface Part {
  /** The level that it is compressed for. */
  readonly level: number;
  readonly count: number;
  readonly getOrder: () => Iterable<Uint32Array>;
}

/**
 * Writes a full memtable to level 0 and installs the tables together with the memtable's marks and range tombstones.
 * The order is table files, directory, manifest. `onInstalled` is called when the version changes.
 *
 * @throws DiskError; the tree is then broken, unless the disk was full and the manifest is unchanged.
 */
export async function flushMemtable(
  world: FlushWorld,
  memtable: Memtable,
  horizon: Horizon,
  walFirst: LogPosition | undefined,
  onInstalled: () => void,
): Promise<readonly TableMeta[]> {
  const { disk, directory, versions } = world;
  const tables: TableMeta[] = [];
  const loaded: TableMeta[] = [];
  try {
    for (const part of divide(memtable, world.options)) {
      const written =
        (await writeElsewhere(world, memtable, part, horizon)) ??
        (await writeHere(world, memtable, part, horizon));
      tables.push(...written);
      if (part.level > 0) loaded.push(...written);
    }
    if (tables.length > 0) await disk.syncDirectory(directory);
    await versions.install(
      {
        added: tables.map((meta) => ({ level: 0, meta })),
        marks: new Map(memtable.marks),
        addedTombstones: [...memtable.rangeTombstones],
        horizon: tables.length > 0 ? horizon : NO_HORIZON,
        ...(walFirst === undefined ? {} : { walFirst }),
      },
      () => {
        for (const table of versions.current.levels[0]!) table.isLoaded ||= loaded.includes(table.meta);
        onInstalled();
      },
    );
  } catch (error) {
    // After a failed change, the manifest on disk may name the new tables.
    if (versions.isHealthy) {
      const numbers = tables.map(({ number }) => number);
      await removeTables(disk, directory, numbers);
    }
    throw error;
  }
  return tables;
}

/** The loaded records come first, because the others can have later versions of their keys. */
function divide({ tree, loaded }: Memtable, { memtableBytes }: ResolvedOptions): readonly Part[] {
  if (loaded.bytes < LOADED_SHARE_MIN * memtableBytes)
    return tree.count === 0 ? [] : [{ level: 0, count: tree.count, getOrder: () => tree.leaves() }];
  return [
    { level: LEVEL_COUNT - 1, count: loaded.count, getOrder: () => loaded.select(tree.leaves(), true) },
    { level: 0, count: tree.count - loaded.count, getOrder: () => loaded.select(tree.leaves(), false) },
  ].filter(({ count }) => count > 0);
}

/** Undefined when no other thread can do it, or when that thread has ended. */
async function writeElsewhere(
  { disk, directory, options, versions, compactor }: FlushWorld,
  memtable: Memtable,
  part: Part,
  horizon: Horizon,
): Promise<readonly TableMeta[] | undefined> {
  const { shared, top } = memtable.arena;
  if (compactor.flush === undefined || shared === undefined || memtable.bytes < ELSEWHERE_BYTES_MIN)
    return undefined;
  const numberFirst = versions.nextNumber(ELSEWHERE_TABLES_MAX);
  const job: FlushJob = {
    directory,
    records: shared.subarray(0, top),
    count: part.count,
    order: part.getOrder(),
    ...horizon,
    rangeTombstones: memtable.rangeTombstones,
    blockBytes: options.blockBytes,
    restartInterval: options.restartInterval,
    bloomBitsPerKey: options.bloomBitsPerKey,
    compression: codecOfLevel(options, part.level)?.name ?? 'none',
    numberFirst,
    numberCount: ELSEWHERE_TABLES_MAX,
    bindingBase: versions.getBinding(0),
    bytesPerSecond: options.compactionBytesPerSecond,
  };
  try {
    return (await compactor.flush(job)).tables;
  } catch (error) {
    await removeTables(
      disk,
      directory,
      Array.from({ length: ELSEWHERE_TABLES_MAX }, (_, i) => numberFirst + i),
    );
    if (error instanceof CompactionAbortedError) return undefined;
    throw error;
  }
}

async function writeHere(
  { disk, directory, kernels, options, versions }: FlushWorld,
  memtable: Memtable,
  part: Part,
  horizon: Horizon,
): Promise<readonly TableMeta[]> {
  const filter = new VersionFilter(horizon, memtable.rangeTombstones, () => false);
  const merge = new Merge([new OrderedRecords(memtable.arena.bytes, part.getOrder())]);
  const numbers: number[] = [];
  const run = writeRun(merge, filter, {
    disk,
    kernels,
    directory,
    table: { ...options, codec: codecOfLevel(options, part.level) },
    fileBytesTarget: TABLE_BYTES_MAX / 2,
    nextNumber: () => {
      const number = versions.nextNumber();
      numbers.push(number);
      return number;
    },
    getBinding: (number) => versions.getBinding(number),
  });
  try {
    return (await run).tables;
  } catch (error) {
    await removeTables(disk, directory, numbers);
    throw error;
  }
}
