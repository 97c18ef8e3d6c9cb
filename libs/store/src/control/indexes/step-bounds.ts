import { EMPTY_BYTES, type KeyInterval, type RangeId } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { encodeEntryKey, entryKeys, decodeUserKey } from '../../base/tree-keys.ts';
import { UNAPPLIED_INDEX_STEPS_MAX } from '../../range/index-admission.ts';
import type { IndexCosts } from '../../range/index-costs.ts';
import type { RangeIndex } from '../../range/state/indexes/range-index.ts';
import { rowsFrom } from '../../range/state/indexes/index-steps.ts';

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
  return boundStep(tree, rows, rowsMax, decodeUserKey, costs);
}

/** The end of the next step of a removal. */
export async function nextClear(tree: Tree, range: RangeId, { id, next }: RangeIndex): Promise<StepBounds> {
  const { start, end } = entryKeys(range, id);
  const rest = { start: encodeEntryKey(range, id, next), end };
  return boundStep(tree, rest, CLEAR_ENTRIES_MAX, (key) => key.subarray(start.length));
}

async function boundStep(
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
      const { key, value } = cursor;
      bytes += key.length + value.length;
      const cost = costs?.ofStored(key, value) ?? 0;
      steps += typeof cost === 'number' ? cost : await cost;
    }
    return { end: cursor.stoppedAt === undefined ? EMPTY_BYTES : name(cursor.stoppedAt).slice(), count };
  } finally {
    cursor.close();
  }
}
