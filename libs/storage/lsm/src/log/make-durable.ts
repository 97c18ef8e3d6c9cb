import { type Disk, joinPath } from '@holdfast/io';
import { recordBytes, segmentName } from './log-format.ts';
import type { LogTail } from './log-recovery.ts';

/**
 * Records that recovery has read may be in the page cache only: the previous process may have ended between write and
 * sync, or after a failed sync, which leaves clean pages that never reached the disk. The caller will rely on these
 * records, so they are written again and synced first. Earlier segments were durable when the last one began.
 *
 * Remains of a torn group behind the end are overwritten: they must not become valid when a later group has the same
 * number and position. The whole segment is written, even where zeros are read, because those may be from an earlier
 * recovery whose sync failed.
 */
export async function makeDurable(disk: Disk, directory: string, tail: LogTail): Promise<void> {
  const file = await disk.open(joinPath(directory, segmentName(tail.segment)), 'never');
  try {
    const bytes = new Uint8Array(file.size);
    const end = tail.offset + (tail.sealed ? recordBytes(0) : 0);
    await file.read(bytes.subarray(0, end), 0);
    await file.write([bytes], 0, true);
  } finally {
    await file.close();
  }
  await disk.syncDirectory(directory);
}
