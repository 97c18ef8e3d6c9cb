import { type Disk, joinPath, type Kernels } from '@holdfast/io';
import { tableFileName } from '../table/table-info.ts';
import { writeManifest } from '../version/manifest.ts';
import type { VersionSet } from '../version/version-set.ts';
import { treeExists } from './recovery.ts';

/** The target directory has a tree already. */
class CheckpointExistsError extends Error {
  override readonly name = 'CheckpointExistsError';
  readonly code = 'EEXIST';
}

/**
 * Creates a tree in `target` with the content of the current version. The manifest is written last, so a crash leaves
 * either no tree or a complete one.
 */
export async function writeCheckpoint(
  disk: Disk,
  directory: string,
  target: string,
  versions: VersionSet,
  kernels: Kernels,
): Promise<void> {
  const { state } = versions;
  const version = versions.current.acquire();
  try {
    await disk.makeDirectory(target);
    if (await treeExists(disk, target)) throw new CheckpointExistsError(`${target} holds a tree`);
    for (const { meta } of version.tables()) {
      const name = tableFileName(meta.number);
      await disk.link(joinPath(directory, name), joinPath(target, name));
    }
    await disk.syncDirectory(target);
    await writeManifest(disk, target, { ...state, walSegmentFirst: 0, walOffsetFirst: 0 }, kernels);
  } finally {
    version.release();
  }
}
