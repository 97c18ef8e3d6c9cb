import { EMPTY_BYTES, type RangeId } from '@holdfast/io';
import { type Tree, WriteBatch } from '@holdfast/lsm';
import { hasNext } from '../../../base/cursor.ts';
import { encodeEntryKey, endOfEntryKeys } from '../../../base/tree-keys.ts';

/**
 * Cancels the index entries that a skipped command has written ahead of its rows (see `EntryBatch`): each gets the content from
 * before the command, at its own revision. Steps of builds and resolutions of transactions write at older revisions. They need
 * no undo, because they are proposed again. Only an operator who accepts the loss of a resolution must rebuild the indexes.
 *
 * @param applied the revision of the range before the command
 */
export async function undoEntries(tree: Tree, range: RangeId, applied: number): Promise<void> {
  const entries = { start: encodeEntryKey(range, 0, EMPTY_BYTES), end: endOfEntryKeys(range) };
  const cursor = tree.iterator({ ...entries, allVersions: true, after: applied });
  const batch = new WriteBatch();
  try {
    while (await hasNext(cursor)) {
      const [key, revision] = [cursor.key.slice(), cursor.revision];
      await tree.writable();
      const [before] = await tree.multiGet([key], applied);
      batch.clear();
      if (before === undefined) batch.delete(key, revision);
      else batch.put(key, revision, before.value);
      tree.apply(batch);
    }
  } finally {
    cursor.close();
  }
}
