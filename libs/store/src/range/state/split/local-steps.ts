import { compareBytes, EMPTY_BYTES, isWithin, minKey, type RangeId } from '@holdfast/io';
import type { Tree, WriteBatch } from '@holdfast/lsm';
import { writtenKeysIn } from '../writes/idempotency-record.ts';
import { readExpiry } from '../../../base/stored-value.ts';
import { EntryRowKeys } from '../indexes/entry-row-key.ts';
import type { RangeDescriptor } from '../descriptor.ts';
import {
  dataKey,
  ENTRY_PREFIX_BYTES,
  encodeExpiryKey,
  entryKeys,
  indexOfEntryKey,
  isDataKey,
  isEntryKey,
  isExpiryKey,
  isExpiryOfRecord,
  isIdempotencyKey,
  localKeys,
  readExpiryKey,
} from '../../../base/tree-keys.ts';
import { isRecordWithin } from './row-owner.ts';
import { LocalKeyCopier } from './local-key-copier.ts';
import type { Splitting } from '../../../log/commands/splitting.ts';

/** Most bytes of values and index entries that one step reads. */
const STEP_BYTES_MAX = 512 * 1024;
/** Most versions that one step reads, including deleted ones. */
const STEP_READS_MAX = 32_768;
/** The cost of a key that a step only skips, as a share of one that it copies. Each write with an idempotency key adds one at the end. */
const SKIPPED_SHARE = 1 / 16;

/**
 * The first local key after the next step from `from`; undefined: one step reads all of the rest.
 * @param keysMax the range applies nothing else while it reads them
 * @param skippedShare what the expiry of a record counts
 */
export async function nextStepEnd(
  tree: Tree,
  range: RangeId,
  from: Uint8Array,
  keysMax: number,
  bytesMax: number = STEP_BYTES_MAX,
  skippedShare: number = SKIPPED_SHARE,
  readsMax: number = STEP_READS_MAX,
): Promise<Uint8Array | undefined> {
  const { end } = localKeys(range);
  let keys = 0;
  let bytes = 0;
  const cursor = tree.iterator({ start: from, end, readsMax });
  try {
    while (cursor.next() || (await cursor.load())) {
      if (keys >= keysMax || bytes >= bytesMax) return cursor.key.slice();
      keys += isExpiryOfRecord(cursor.key) ? skippedShare : 1;
      bytes += cursor.value.length + (isEntryKey(cursor.key) ? cursor.key.length : 0);
    }
    return cursor.stoppedAt;
  } finally {
    cursor.close();
  }
}

/** The first format whose replicas use {@link skipKeptEntries}. Older ones would read all those entries in one step. */
export const SKIPS_ENTRIES_VERSION = 7;

/**
 * Where a step from `from` has to begin. It has nothing to do for the entries of keyspaces that stay in the range as a whole, which can
 * be millions.
 *
 * @param end of the range after its split
 */
export function skipKeptEntries(
  { id, start, indexes }: RangeDescriptor,
  end: Uint8Array,
  from: Uint8Array,
): Uint8Array {
  let position = from;
  for (const index of indexes.toSorted((a, b) => a.id - b.id)) {
    const isKept =
      compareBytes(start, dataKey(index.keyspace, EMPTY_BYTES)) <= 0 &&
      compareBytes(dataKey(index.keyspace + 1, EMPTY_BYTES), end) <= 0;
    const entries = entryKeys(id, index.id);
    if (isKept && isWithin(entries, position)) position = entries.end;
  }
  return position;
}

/** Copies the local keys that are not copied yet, up to `end`, for the right half of a split. */
export async function copyLocalKeys(
  tree: Tree,
  left: RangeDescriptor,
  splitting: Splitting,
  end: Uint8Array,
  batch: WriteBatch,
): Promise<void> {
  const right = new LocalKeyCopier(left, splitting);
  const cursor = tree.iterator({
    start: minKey(end, skipKeptEntries(left, splitting.key, splitting.copied)),
    end,
  });
  try {
    while (cursor.next() || (await cursor.load())) {
      right.copy(cursor.key, cursor.value, cursor.revision, batch);
    }
  } finally {
    cursor.close();
  }
}

/** Removes local keys in `[from, end)` whose rows are not in the range. */
export async function trimLocalKeys(
  tree: Tree,
  range: RangeDescriptor,
  from: Uint8Array,
  end: Uint8Array,
  revision: number,
  batch: WriteBatch,
): Promise<void> {
  const indexes = new Map(
    range.indexes.map(({ id, keyspace, fields }) => [id, { keyspace, rowKeys: new EntryRowKeys(fields) }]),
  );
  const cursor = tree.iterator({ start: minKey(end, skipKeptEntries(range, range.end, from)), end });
  try {
    while (cursor.next() || (await cursor.load())) {
      const { key } = cursor;
      if (isEntryKey(key)) {
        // Indexes of keyspaces that have left completely are not known any more.
        const index = indexes.get(indexOfEntryKey(key));
        const row =
          index === undefined
            ? EMPTY_BYTES
            : dataKey(index.keyspace, index.rowKeys.of(key.subarray(ENTRY_PREFIX_BYTES)));
        if (!isWithin(range, row)) batch.delete(key, revision);
      } else if (isExpiryKey(key)) {
        const { key: expiring } = readExpiryKey(key);
        if (isDataKey(expiring) && !isWithin(range, expiring)) batch.delete(key, revision);
      } else if (isIdempotencyKey(key)) {
        const { value } = cursor;
        if (writtenKeysIn(value).some((keys) => isRecordWithin(range, keys))) continue;
        batch.delete(key, revision);
        const dueMs = readExpiry(value);
        if (dueMs !== 0) batch.delete(encodeExpiryKey(range.id, dueMs, key), revision);
      }
    }
  } finally {
    cursor.close();
  }
}
