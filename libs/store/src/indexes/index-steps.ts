import { EMPTY_BYTES, intersection, type KeyInterval, type RangeId } from '@holdfast/io';
import type { Tree, WriteBatch } from '@holdfast/lsm';
import { dataKey, entryKeyOf, entryKeys, userKeyOf } from '../tree-keys.ts';
import type { RightLocals } from '../split/right-locals.ts';
import type { EntryBatch } from './entry-batch.ts';
import { UNAPPLIED_INDEX_STEPS_MAX } from './index-admission.ts';
import type { IndexCosts } from './index-costs.ts';
import { rowSteps } from './paced-work.ts';
import type { RangeIndex } from './range-index.ts';
import { RowEntries } from './row-entries.ts';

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
 * @param revision of the entries; undefined: each has that of its row
 * @param right set while a split is prepared
 */
export async function fillEntries(
  tree: Tree,
  range: RangeId,
  bounds: KeyInterval,
  index: RangeIndex,
  end: Uint8Array,
  revision: number | undefined,
  output: EntryBatch,
  right?: RightLocals,
): Promise<void> {
  const batch = output.piece;
  const entries = new RowEntries(index);
  const cursor = tree.iterator(rowsFrom(bounds, index.keyspace, index.next, end));
  try {
    while (cursor.next() || (await cursor.load())) {
      const row = cursor.key;
      const at = revision ?? cursor.revision;
      for (const { key, value } of entries.of(userKeyOf(row), cursor.value)) {
        const content = Uint8Array.of(value);
        batch.put(entryKeyOf(range, index.id, key), at, content);
        right?.entryChanged(row, index.id, key, content, at, batch);
      }
      // Afterwards, because the row is a view that is not valid after a turn.
      const pause = output.admit(rowSteps(cursor.value) + entries.elementSteps);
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
    start: entryKeyOf(range, id, next),
    end: end.length === 0 ? all.end : entryKeyOf(range, id, end),
  });
  try {
    while (cursor.next() || (await cursor.load())) batch.delete(cursor.key, revision);
  } finally {
    cursor.close();
  }
}

/** The extent of one step of a build or a removal. */
export interface StepBounds {
  /** Start of the next step; empty: complete. */
  readonly end: Uint8Array;
  readonly count: number;
}

/** Most entries that one step removes. */
const CLEAR_ENTRIES_MAX = 1000;
/** Most bytes that one step reads. */
const STEP_BYTES_MAX = 1024 * 1024;
/** Most versions that one step reads, including deleted ones. */
const STEP_READS_MAX = 16_384;

/**
 * The end of the next step of a build. Determined by the leader and stored in the entry.
 * @param costs of this index alone
 */
export async function nextFill(
  tree: Tree,
  bounds: KeyInterval,
  index: RangeIndex,
  rowsMax: number,
  costs: Pick<IndexCosts, 'ofStored'>,
): Promise<StepBounds> {
  const rows = rowsFrom(bounds, index.keyspace, index.next, EMPTY_BYTES);
  return stepOf(tree, rows, rowsMax, userKeyOf, costs);
}

/** The end of the next step of a removal. */
export async function nextClear(tree: Tree, range: RangeId, { id, next }: RangeIndex): Promise<StepBounds> {
  const { start, end } = entryKeys(range, id);
  const rest = { start: entryKeyOf(range, id, next), end };
  return stepOf(tree, rest, CLEAR_ENTRIES_MAX, (key) => key.subarray(start.length));
}

async function stepOf(
  tree: Tree,
  keys: KeyInterval,
  countMax: number,
  name: (key: Uint8Array) => Uint8Array,
  costs?: Pick<IndexCosts, 'ofStored'>,
): Promise<StepBounds> {
  let count = 0;
  let bytes = 0;
  let steps = 0;
  const cursor = tree.iterator({ ...keys, readsMax: STEP_READS_MAX });
  try {
    while (cursor.next() || (await cursor.load())) {
      if (count === countMax || bytes >= STEP_BYTES_MAX || steps >= UNAPPLIED_INDEX_STEPS_MAX)
        return { end: name(cursor.key).slice(), count };
      count++;
      bytes += cursor.key.length + cursor.value.length;
      if (costs !== undefined) steps += await costs.ofStored(cursor.key, cursor.value);
    }
    return { end: cursor.stoppedAt === undefined ? EMPTY_BYTES : name(cursor.stoppedAt).slice(), count };
  } finally {
    cursor.close();
  }
}
