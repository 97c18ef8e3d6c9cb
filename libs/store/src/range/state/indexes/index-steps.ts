import { BulkEntryMaker, type IndexEntry } from '@holdfast/index';
import { EMPTY_BYTES, intersection, type KeyInterval, type RangeId } from '@holdfast/io';
import type { Cursor, Tree, WriteBatch } from '@holdfast/lsm';
import { findValueStart, isMarkedPlainJson, readExpiry } from '../../../base/stored-value.ts';
import {
  DATA_KEY_PREFIX_BYTES,
  dataKey,
  encodeEntryKey,
  entryKeys,
  decodeUserKey,
} from '../../../base/tree-keys.ts';
import type { LocalKeyCopier } from '../split/local-key-copier.ts';
import type { EntryBatch } from './entry-batch.ts';
import { rowStepsOfSize } from './paced-work.ts';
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
  const bulk =
    right === undefined ? BulkEntryMaker.of(index, encodeEntryKey(range, index.id, EMPTY_BYTES)) : undefined;
  const cursor = tree.iterator(rowsFrom(bounds, index.keyspace, index.next, end));
  try {
    while (cursor.next() || (await cursor.load())) {
      // Not the revision of the command: a transaction can still write the row at a lower one.
      const at = cursor.revision;
      let steps = rowStepsOfSize(cursor.entry.valueEnd - cursor.entry.valueStart);
      const only = bulk && buildInPlace(bulk, cursor);
      if (only === undefined) {
        const { key: row, value: stored } = cursor;
        for (const { key, value: content } of entries.of(decodeUserKey(row), stored)) {
          batch.put(encodeEntryKey(range, index.id, key), at, content);
          right?.entryChanged(row, index.id, key, content, at, batch);
        }
        steps = BUILD_WEIGHT * (steps + entries.elementSteps);
      } else {
        batch.put(only.key, at, only.value);
      }
      // Afterwards, because the row is a view that is not valid after a turn.
      const pause = output.admit(steps);
      if (pause !== undefined) await pause;
    }
  } finally {
    cursor.close();
  }
}

/** The only entry of the current row, with its key in the tree; undefined if the row needs {@link RowEntries}. */
function buildInPlace(bulk: BulkEntryMaker, { entry }: Cursor): IndexEntry | undefined {
  const { key, keyStart, keyEnd, value, valueStart, valueEnd } = entry;
  if (!isMarkedPlainJson(value, valueStart)) return undefined;
  const userKey = key.subarray(keyStart + DATA_KEY_PREFIX_BYTES, keyEnd);
  return bulk.buildEntry(
    userKey,
    value,
    findValueStart(value, valueStart),
    valueEnd,
    readExpiry(value, valueStart) !== 0,
  );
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
