import { assert, joinPath, keySuccessor } from '@holdfast/io';
import { BlockCache } from '../cache/block-cache.ts';
import { LEVEL_COUNT } from '../limits.ts';
import type { TableEntry } from '../read/source.ts';
import { MemoryFile } from '../table/memory-file.ts';
import { tableFileName, type TableMeta } from '../table/table-info.ts';
import { TableReader } from '../table/table-reader.ts';
import { TableWriter } from '../table/table-writer.ts';
import { verifyTable } from '../table/verify-table.ts';
import { codecOfLevel } from './options.ts';
import { removeTables } from './remove-tables.ts';
import { type IngestWorld, installTables, type TransferWorld, withoutOrphans } from './transfer.ts';

/** Puts in key order, one of each key. The fields describe the current one, and its bytes are valid until the next. */
export interface SortedPuts extends TableEntry {
  /** Moves to the next put, at first to the first one. False at the end. */
  next(): boolean;
}

/** Memory for a packed table at first. It grows. */
const PACKED_BYTES = 5 * 1024 * 1024;
const CACHE_BYTES = 64 * 1024;

/** Writes at least one put as a table, in memory. @param breathe gives other work a turn */
export async function packTable(
  { kernels, options }: Pick<TransferWorld, 'kernels' | 'options'>,
  binding: number,
  puts: SortedPuts,
  breathe: () => Promise<void>,
): Promise<Uint8Array> {
  const file = new MemoryFile(new Uint8Array(PACKED_BYTES), 0, breathe);
  const codec = codecOfLevel(options, LEVEL_COUNT - 1);
  const writer = new TableWriter(file, binding, { ...options, codec }, kernels);
  while (puts.next()) {
    writer.add(puts);
    if (writer.isChunkFull) await writer.drain();
  }
  await writer.finish();
  return file.map();
}

/** Calls `visit` with every entry of a packed table. @throws CorruptionError */
export async function visitTable(
  world: Pick<TransferWorld, 'kernels' | 'options'>,
  packed: Uint8Array,
  visit: (entry: TableEntry) => void,
): Promise<void> {
  await verifyTable(await openPacked(world, packed), visit);
}

/** A packed table in the directory of the tree, durable, but not part of the tree yet. */
export interface StagedTable {
  readonly meta: TableMeta;
}

/** Writes a packed table to the directory. */
export async function stageTable(world: IngestWorld, packed: Uint8Array): Promise<StagedTable> {
  const { info } = await openPacked(world, packed);
  let meta: TableMeta | undefined;
  await withoutOrphans(world, async ({ nextNumber }) => {
    meta = { ...info, number: nextNumber() };
    const file = await world.disk.open(joinPath(world.directory, tableFileName(meta.number)), 'exclusive');
    try {
      await file.write([packed], 0, false);
      await file.sync();
    } finally {
      await file.close();
    }
  });
  assert(meta !== undefined, 'a written table has a number');
  return { meta };
}

/**
 * Installs a staged table instead of everything between its first and its last key.
 *
 * @param exclusively runs its argument while no compaction runs
 */
export async function loadTable(
  world: IngestWorld,
  { meta }: StagedTable,
  exclusively: (install: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const replaced = { start: meta.smallestKey, end: keySuccessor(meta.largestKey) };
  try {
    await withoutOrphans(world, (numbering) =>
      exclusively(() => installTables(numbering, [meta], { replace: [replaced] })),
    );
  } catch (error) {
    await discardTable(world, { meta });
    throw error;
  }
}

/** Removes a staged table that is not needed. */
async function discardTable(
  { disk, directory, versions }: IngestWorld,
  { meta }: StagedTable,
): Promise<void> {
  // After a failed change, the manifest on disk may name the table.
  if (versions.isHealthy) await removeTables(disk, directory, [meta.number]);
}

async function openPacked(
  { kernels, options }: Pick<TransferWorld, 'kernels' | 'options'>,
  packed: Uint8Array,
): Promise<TableReader> {
  const file = new MemoryFile(packed, packed.length);
  const reader = await TableReader.open(file.path, undefined, {
    disk: { open: () => Promise.resolve(file) },
    kernels,
    cache: new BlockCache(CACHE_BYTES),
    codecs: options.codecs,
    syncReads: false,
    mmap: true,
  });
  assert(reader.info.fileBytes === packed.length, 'a packed table is whole');
  return reader;
}
