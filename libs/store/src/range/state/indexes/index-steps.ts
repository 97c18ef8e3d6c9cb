import { intersection, type KeyInterval, type RangeId } from '@holdfast/io';
import type { Tree, WriteBatch } from '@holdfast/lsm';
import { dataKey, encodeEntryKey, entryKeys, decodeUserKey } from '../../../base/tree-keys.ts';
import type { LocalKeyCopier } from '../split/local-key-copier.ts';
import type { EntryBatch } from './entry-batch.ts';
import { rowSteps } from './paced-work.ts';
import type { RangeIndex } from './range-index.ts';
import { RowEntries } from './row-entries.ts';

/** No client waits for a build, so its turns are shorter. Fields that are objects cost several times the estimate of their row. */
const BUILD_WEIGHT = 4;

/** The rows from `next` to `to`, user keys, inside the bounds. An empty end: all. */
export function rowsFrom(
  bounds: KeyInterval,
  keyspace: number,
  next: Uint8Array,
  to: Uint8Array,
): KeyInterval {
  const end = to.length === 0 ? bounds.end : dataKey(keyspace, to);
  return intersection(bounds, { start: dataKey(keyspace, next), end });
}

/**
 * Creates the entries of the rows from the index's `next` to `end`. All replicas do this at the same position of the
 * log, so they read the same rows.
 *
 * @param right set while a split is prepared
 */
export async function fillEntries(
  tree: Tree,
  range: RangeId,
  bounds: KeyInterval,
  index: RangeIndex,
  end: Uint8Array,
  output: EntryBatch,
  right?: LocalKeyCopier,
): Promise<void> {
  const batch = output.piece;
  const entries = new RowEntries(index);
  const cursor = tree.iterator(rowsFrom(bounds, index.keyspace, index.next, end));
  try {
    while (cursor.next() || (await cursor.load())) {
      const { key: row, value: stored } = cursor;
      // Not the revision of the command: a transaction can still write the row at a lower one.
      const at = cursor.revision;
      for (const { key, value: content } of entries.of(decodeUserKey(row), stored)) {
        batch.put(encodeEntryKey(range, index.id, key), at, content);
        right?.entryChanged(row, index.id, key, content, at, batch);
      }
      // Afterwards, because the row is a view that is not valid after a turn.
      const pause = output.admit(BUILD_WEIGHT * (rowSteps(stored) + entries.elementSteps));
      if (pause !== undefined) await pause;
    }
  } finally {
    cursor.close();
  }
}

/** Removes the entries of a dropped index from its `next` to `end`; an empty end: all. */
export async function clearEntries(
  tree: Tree,
  range: RangeId,
  { id, next }: RangeIndex,
  end: Uint8Array,
  revision: number,
  batch: WriteBatch,
): Promise<void> {
  const all = entryKeys(range, id);
  const cursor = tree.iterator({
    start: encodeEntryKey(range, id, next),
    end: end.length === 0 ? all.end : encodeEntryKey(range, id, end),
  });
  try {
    while (cursor.next() || (await cursor.load())) batch.delete(cursor.key, revision);
  } finally {
    cursor.close();
  }
}
