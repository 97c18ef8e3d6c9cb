import { type Disk, DiskError, joinPath, type Kernels, pureKernels } from '@holdfast/io';
import { FileDisk } from '@holdfast/io-node';
import { type Compactor, Tree, treeExists, type TreeListener, type TreeOptions } from '@holdfast/lsm';
import { type OpenedTree, openTree } from '@holdfast/lsm-node';
import { LevelError, levelError } from './level-error.ts';
import type { OpenOptions } from './level-options.ts';

/** LevelDB and RocksDB have this file in every database, a Holdfast tree never. */
const LEVELDB_FILE = 'CURRENT';
/** Reads without a promise if possible, as `getSync` requires. */
const DEFAULTS: TreeOptions = { syncReads: true };

export interface TreePlace {
  readonly directory: string;
  /** Undefined: the file system, with threads for merges. */
  readonly disk: Disk | undefined;
  readonly kernels: Kernels | undefined;
  readonly options: TreeOptions;
  readonly compactor: Compactor | undefined;
  readonly onEvent: TreeListener | undefined;
}

/** @throws LevelError with code LEVEL_LOCKED, LEVEL_CORRUPTION or LEVEL_IO_ERROR. */
export async function openLevelTree(
  place: TreePlace,
  { createIfMissing, errorIfExists }: OpenOptions,
): Promise<OpenedTree> {
  const { directory, disk, kernels = pureKernels, compactor, onEvent } = place;
  const common = {
    options: { ...DEFAULTS, ...place.options },
    wal: true,
    ...(compactor === undefined ? {} : { compactor }),
    ...(onEvent === undefined ? {} : { onEvent }),
  };
  try {
    const files = disk ?? new FileDisk();
    const [exists, isLevelDb] = await Promise.all([
      treeExists(files, directory),
      hasLevelDb(files, directory),
    ]);
    if (!exists && isLevelDb) {
      throw new LevelError(
        'LEVEL_IO_ERROR',
        `${directory} has a database of classic-level or LevelDB: open another directory and copy the entries`,
      );
    }
    if (!exists && !createIfMissing) {
      throw new LevelError('LEVEL_IO_ERROR', `${directory} does not exist (createIfMissing is false)`);
    }
    if (exists && errorIfExists) {
      throw new LevelError('LEVEL_IO_ERROR', `${directory} exists (errorIfExists is true)`);
    }
    if (disk === undefined) return await openTree(directory, { ...common, logWrites: 'pool' });
    const tree = await Tree.open({ ...common, disk, directory, kernels });
    return { tree, close: () => tree.close() };
  } catch (error) {
    throw levelError(error);
  }
}

async function hasLevelDb(disk: Disk, directory: string): Promise<boolean> {
  try {
    return (await disk.size(joinPath(directory, LEVELDB_FILE))) !== undefined;
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return false;
    throw error;
  }
}
