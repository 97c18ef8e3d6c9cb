import { type Disk, type DiskLock, isDiskFull, joinPath, type Kernels, type RangeId } from '@holdfast/io';
import { removeReserve, Tree, type TreeListener } from '@holdfast/lsm';
import { NodeLog } from '../../log/node-log.ts';
import type { RecoveredGroup } from '../../log/recovered-group.ts';
import type { NodeOptions } from '../../base/node-options.ts';
import { logSizes, type NodeSettings, treeOptions } from '../../base/settings.ts';
import { clearScratch, SCRATCH_DIRECTORY } from '../../range/snapshot/scratch-directory.ts';

/** The reserve has at most this fraction of the disk: one byte in 16. */
const RESERVE_SHARE = 16;

/** With less free space, a node gives up its reserve to start: it rewrites its manifest and hard states, and may need a segment. */
const START_BYTES = 4 * 1024 * 1024;

/**
 * Locks a data directory, and deletes the reserve of its tree if the disk is too full for a start. The tree creates it again when
 * there is space.
 *
 * @throws DiskError
 */
export async function lockDirectory(disk: Disk, directory: string): Promise<DiskLock> {
  const release = (): Promise<boolean> => removeReserve(disk, joinPath(directory, 'tree'));
  // Without `node:ffi`, the lock itself needs a block. A directory that is in use fails with `ELOCKED` before that.
  const lock = await disk.lock(directory).catch(async (error: unknown) => {
    if (!isDiskFull(error) || !(await release())) throw error;
    return disk.lock(directory);
  });
  try {
    if ((await disk.space(directory)).freeBytes < START_BYTES) await release();
    return lock;
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** The recovered files of a node. */
export interface Storage {
  readonly tree: Tree;
  readonly log: NodeLog;
  /** The log of each group. */
  readonly groups: ReadonlyMap<RangeId, RecoveredGroup>;
}

/**
 * Opens or creates the tree and the log of a node.
 * @param logDirectory relative to the data directory
 * @throws DiskError; the corruption errors of engine and log.
 */
export async function openStorage(
  options: Pick<NodeOptions, 'disk' | 'directory' | 'random' | 'clock' | 'tree' | 'observer'>,
  settings: NodeSettings,
  kernels: Kernels,
  onEvent: TreeListener,
  logDirectory = 'log',
): Promise<Storage> {
  const { disk, directory, random, clock } = options;
  const { memtableBytes, segmentBytes, buggify } = settings;
  await clearScratch(disk, joinPath(directory, SCRATCH_DIRECTORY));
  const { totalBytes } = await disk.space(directory);
  const reserveBytes = Math.min(
    options.tree?.options?.reserveBytes ?? 0,
    Math.floor(totalBytes / RESERVE_SHARE),
  );
  const tree = await Tree.open({
    onEvent,
    disk,
    directory: joinPath(directory, 'tree'),
    kernels,
    clock,
    ...options.tree,
    options: {
      ...treeOptions(random, totalBytes, settings.memoryBytes),
      ...options.tree?.options,
      reserveBytes,
      ...(memtableBytes === undefined ? {} : { memtableBytes }),
      buggify,
    },
  });
  const { log, groups } = await NodeLog.open({
    disk,
    directory: joinPath(directory, logDirectory),
    hardStateDirectory: joinPath(directory, 'hard-state'),
    kernels,
    codec: options.tree?.options?.codecs?.find(({ name }) => name === 'lz4'),
    onCut: (path, offset) => options.observer?.logCut?.(path, offset),
    buggify,
    segmentBytes: segmentBytes ?? logSizes(totalBytes).segmentBytes,
  });
  return { tree, log, groups };
}
