import type { Cursor } from '@holdfast/lsm';

/** Moves to the next entry. Returns a promise only when the disk must be read, or at the end. */
export function hasNext(cursor: Cursor): boolean | Promise<boolean> {
  return cursor.next() || cursor.load();
}
