import { pureKernels } from '@holdfast/io';
import { BlockCache } from '../cache/block-cache.ts';
import { TableCache } from '../cache/table-cache.ts';
import { InlineCompactor } from '../compaction/compaction-job.ts';
import type { CorruptionError } from '../errors.ts';
import { TurnQueue } from '../read/turn-queue.ts';
import { VersionSet } from '../version/version-set.ts';
import type { TreeOpenOptions } from './open-options.ts';
import { resolveOptions } from './options.ts';
import { recoverDirectory } from './recovery.ts';
import type { TreeWorld } from './tree-world.ts';

/**
 * Locks the directory of a tree, recovers its content, and makes the parts of the tree. The caller releases the lock.
 *
 * @param onCorruption called when a table turns out to be damaged while it is read
 */
export async function openWorld(
  open: TreeOpenOptions,
  onCorruption: (error: CorruptionError) => void,
): Promise<TreeWorld> {
  const { disk, directory, kernels = pureKernels, clock } = open;
  const options = resolveOptions(open.options);
  const emit = open.onEvent ?? (() => undefined);
  await disk.makeDirectory(directory);
  const lock = await disk.lock(directory);
  try {
    const { treeId } = options;
    const isLenient = open.onLostTable === 'quarantine';
    const walSegmentBytes = open.wal === true ? options.walSegmentBytes : undefined;
    const found = await recoverDirectory({ disk, directory, kernels, treeId, isLenient, walSegmentBytes });
    for (const name of found.orphans) emit({ type: 'orphan-deleted', name });
    const cache = new BlockCache(options.blockCacheBytes);
    const tables = new TableCache(
      directory,
      { disk, kernels, cache, ...options, onCorruption },
      { tables: options.openTablesMax, bytes: options.tableMemoryBytes },
    );
    const versions = new VersionSet({ disk, directory, kernels, tables }, found.state, (number) =>
      emit({ type: 'table-deleted', number }),
    );
    const inline = { disk, kernels, codecs: options.codecs };
    const compactor =
      open.compactor ?? new InlineCompactor(clock === undefined ? inline : { ...inline, clock });
    const turns = clock === undefined ? undefined : new TurnQueue(clock);
    for (const { error, table } of found.lost) emit({ type: 'corruption', error, table });
    const parts = { lock, tables, cache, versions, compactor, turns };
    return { disk, directory, kernels, options, emit, ...parts, logCondition: found.logCondition };
  } catch (error) {
    await lock.release();
    throw error;
  }
}
