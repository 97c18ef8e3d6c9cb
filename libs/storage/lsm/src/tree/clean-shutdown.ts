import { type Disk, DiskError, joinPath } from '@holdfast/io';

/**
 * An empty file that states: the manifest and the log, as they are read now, are durable. An opening that finds it need
 * not write them again.
 *
 * Invariant: it is created when all changes are durable, and removed before the next change. Neither needs a sync. A
 * later process sees both in the page cache; after a power loss, everything that is read is durable anyway.
 */
export const CLEAN_NAME = 'CLEAN';

/** A failure only makes the next opening slower. */
export async function markClean(disk: Disk, directory: string): Promise<void> {
  try {
    const file = await disk.open(joinPath(directory, CLEAN_NAME), 'if-missing');
    await file.close();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}
