import {
  compareBytes,
  equalBytes,
  EMPTY_BYTES,
  intersection,
  type KeyInterval,
  type RangeId,
} from '@holdfast/io';
import type { IndexEntry } from '@holdfast/index';
import type { Reads } from '@holdfast/lsm';
import { TURN_STEPS } from '@holdfast/expression';
import type { IndexVerification } from '@holdfast/wire';
import { EntryRowKeys } from '../../range/state/indexes/entry-row-key.ts';
import { ENTRY_STEPS, rowSteps } from '../../range/state/indexes/paced-work.ts';
import type { RangeIndex } from '../../range/state/indexes/range-index.ts';
import { RowEntries } from '../../range/state/indexes/row-entries.ts';
import {
  dataKey,
  ENTRY_PREFIX_BYTES,
  encodeEntryKey,
  entryKeys,
  decodeUserKey,
} from '../../base/tree-keys.ts';

/** Maximum number of differences in a result. */
const NAMED_MAX = 20;

/** The first steps check that the rows have all their entries. The others check that each entry belongs to a row. */
const ENTRIES_MARK = 0;

/**
 * Compares one part of an index with the rows at a revision: as much as fits into one turn of the event loop.
 *
 * @param from `next` of the previous step; empty at first
 */
export async function verifyIndex(
  tree: Reads,
  range: RangeId,
  bounds: KeyInterval,
  index: RangeIndex,
  from: Uint8Array,
  revision: number,
): Promise<IndexVerification> {
  const isAtEntries = from[0] === ENTRIES_MARK && from.length > 0;
  return isAtEntries
    ? foreignEntries(tree, range, bounds, index, from.subarray(1), revision)
    : missingEntries(tree, range, bounds, index, from, revision);
}

async function missingEntries(
  tree: Reads,
  range: RangeId,
  bounds: KeyInterval,
  index: RangeIndex,
  from: Uint8Array,
  revision: number,
): Promise<IndexVerification> {
  const maker = new RowEntries(index);
  const missing: Uint8Array[] = [];
  let rows = 0;
  let steps = 0;
  const start = from.length === 0 ? bounds.start : dataKey(index.keyspace, from.subarray(1));
  const cursor = tree.iterator({ ...intersection(bounds, { start, end: bounds.end }), revision });
  try {
    while (cursor.next() || (await cursor.load())) {
      const userKey = decodeUserKey(cursor.key).slice();
      if (steps >= TURN_STEPS) return { rows, entries: 0, missing, foreign: [], next: withMark(1, userKey) };
      rows++;
      const owed = maker.of(userKey, cursor.value);
      steps += rowSteps(cursor.value) + maker.elementSteps + lookupSteps(owed);
      const found = await tree.multiGet(
        owed.map(({ key }) => encodeEntryKey(range, index.id, key)),
        revision,
      );
      const isWhole = found.every(
        (entry, i) => entry !== undefined && equalBytes(entry.value, owed[i].value),
      );
      if (!isWhole && missing.length < NAMED_MAX) missing.push(userKey);
    }
  } finally {
    cursor.close();
  }
  return { rows, entries: 0, missing, foreign: [], next: withMark(ENTRIES_MARK, EMPTY_BYTES) };
}

async function foreignEntries(
  tree: Reads,
  range: RangeId,
  bounds: KeyInterval,
  index: RangeIndex,
  from: Uint8Array,
  revision: number,
): Promise<IndexVerification> {
  const maker = new RowEntries(index);
  const { fields, id, keyspace } = index;
  const rowKeys = new EntryRowKeys(fields);
  const foreign: Uint8Array[] = [];
  let entries = 0;
  let steps = 0;
  /** Entries of rows that left with a split and are not removed yet. */
  let left = 0;
  const cursor = tree.iterator({
    start: encodeEntryKey(range, id, from),
    end: entryKeys(range, id).end,
    revision,
  });
  try {
    while (cursor.next() || (await cursor.load())) {
      const entry = cursor.key.slice(ENTRY_PREFIX_BYTES);
      if (steps >= TURN_STEPS) {
        const next = withMark(ENTRIES_MARK, entry);
        return { rows: 0, entries: entries - left, missing: [], foreign, next };
      }
      entries++;
      steps += ENTRY_STEPS;
      const userKey = rowKeys.of(entry).slice();
      const key = dataKey(keyspace, userKey);
      if (compareBytes(key, bounds.start) < 0 || compareBytes(key, bounds.end) >= 0) {
        left++;
        continue;
      }
      const [row] = await tree.multiGet([key], revision);
      const owed = maker.of(userKey, row?.value);
      steps += rowSteps(row?.value) + maker.elementSteps + lookupSteps(owed);
      const isOwed = owed.some((other) => compareBytes(other.key, entry) === 0);
      if (!isOwed && foreign.length < NAMED_MAX) foreign.push(userKey);
    }
  } finally {
    cursor.close();
  }
  return { rows: 0, entries: entries - left, missing: [], foreign, next: undefined };
}

function lookupSteps(entries: readonly IndexEntry[]): number {
  return entries.reduce((sum, { key }) => sum + ENTRY_STEPS + 2 * key.length, 0);
}

function withMark(mark: number, key: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(key.length + 1);
  bytes[0] = mark;
  bytes.set(key, 1);
  return bytes;
}
