import { type Disk, joinPath } from '@holdfast/io';
import { tableFileName } from '../table/table-info.ts';

/**
 * Removes the files of a failed job: it may be tried again, and may need the space. Best effort: remaining files are
 * orphans, which the next opening removes.
 */
export async function removeTables(disk: Disk, directory: string, numbers: readonly number[]): Promise<void> {
  for (const number of numbers) {
    await disk.remove(joinPath(directory, tableFileName(number))).catch(() => undefined);
  }
}
