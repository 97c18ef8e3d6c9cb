import { dlopen } from 'node:ffi';
import { closeSync, openSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const POSIX_FADV_DONTNEED = 4;

const { functions } = dlopen(null, {
  posix_fadvise: { arguments: ['i32', 'i64', 'i64', 'i32'], return: 'i32' },
});

/** Removes the tables below a directory from the page cache, except for pages that a process has touched in a mapping. */
export function evictTables(directory: string): void {
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.sst')) continue;
    try {
      const fd = openSync(join(directory, name), 'r');
      functions.posix_fadvise(fd, 0n, 0n, POSIX_FADV_DONTNEED);
      closeSync(fd);
    } catch (error) {
      // A compaction has deleted it.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
}
