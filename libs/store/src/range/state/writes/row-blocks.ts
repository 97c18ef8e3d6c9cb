/** Blocks of sorted rows, from loads, large changes and restores into ranges that are in use. A block is the only op of its command. */
import { copyBriefly, EMPTY_BYTES, keySuccessor } from '@holdfast/io';
import { CorruptionError, type Tree } from '@holdfast/lsm';
import { encodeTransactionAnswer, RESULT_TYPE, StoredRowsReader } from '@holdfast/wire';
import { briefDataKey, dataKey, decodeKeyspaceId } from '../../../base/tree-keys.ts';
import { ConditionKind } from '../../../log/commands/command.ts';
import { rowStepsOfSize } from '../indexes/paced-work.ts';
import type { RangeState } from '../range-state.ts';
import { type AtomicMutation, findResult } from './atomic-mutation.ts';
import { KEPT_BYTES_MAX, type LiveVersion, unexpired, UNUSED } from './command-overlay.ts';
import { APPLIED, type MutationOutcome, refused } from './outcome.ts';
import type { PlannedWrite } from './planned-write.ts';

/**
 * What becomes of a key that has a value: its row is written or left out, or the whole block is refused. With `compare`, that is
 * refused unless each key has the revision of its row.
 */
type OnExisting = 'replace' | 'keep' | 'refuse' | 'compare';

/** Applies a `putRows`, with the outcome of the transaction that it stands for. */
export async function putRows(state: RangeState, unit: AtomicMutation): Promise<MutationOutcome> {
  const { revision } = unit;
  const [{ key, value, condition }] = unit.success;
  const onChecked = condition === ConditionKind.absent ? 'refuse' : 'compare';
  const onExisting = condition === ConditionKind.none ? 'replace' : onChecked;
  const outcome = await writeBlock(state, decodeKeyspaceId(key), value, revision, onExisting);
  const succeeded = outcome.verdict === 'applied';
  if (!succeeded && outcome.verdict !== 'condition-failed') return outcome;
  const result = succeeded ? findResult(unit)?.value : undefined;
  const payload = encodeTransactionAnswer({
    failedCheck: succeeded ? undefined : outcome.counter,
    results: result
      ? [{ revision, found: false, value: result, contentType: RESULT_TYPE, expiresAtMs: 0 }]
      : [],
  });
  return { ...APPLIED, revision, succeeded, payload };
}

/**
 * Adds checked stored rows to the batch of the command, all or none.
 *
 * @returns in `counter`, the number of written rows, or the position of the one that has caused a refusal
 */
export async function writeBlock(
  state: RangeState,
  keyspace: number,
  block: Uint8Array,
  revision: number,
  onExisting: OnExisting,
): Promise<MutationOutcome> {
  const { tree, pacing, documents } = state;
  // Replicas can disagree on it, so it must only save work.
  const isUnused = onExisting !== 'compare' && (await isIntervalUnused(tree, keyspace, block));
  const needsLookups = !isUnused && onExisting !== 'replace';
  const { failed, existing, replaced } = needsLookups
    ? await lookUp(state, keyspace, block, onExisting)
    : NONE;
  if (failed !== undefined) return { ...refused('condition-failed', 0), counter: failed };
  if (documents.validator.has(keyspace)) {
    const refusal = await documents.validate(listWrites(keyspace, block, existing));
    if (refusal !== undefined) return refusal;
  }
  const prefix = dataKey(keyspace, EMPTY_BYTES);
  let count = 0;
  for (const rows = new StoredRowsReader(block, true); rows.next();) {
    if (existing.has(rows.index)) continue;
    count++;
    state.rows.writeStored(prefix, rows, revision, isUnused ? UNUSED : replaced[rows.index]);
    pacing.charge(rowStepsOfSize(0));
    if (pacing.isOver) await pacing.wait();
  }
  // Otherwise the batch also has their times of expiry.
  if (isUnused && state.batch.count === count) state.batch.markLoaded();
  return { ...APPLIED, revision, counter: count };
}

interface Lookups {
  /** The position of the first row that refuses the block. */
  readonly failed?: number;
  /** The positions of the rows that are left out. */
  readonly existing: ReadonlySet<number>;
  /** What each key has, if an index needs that and it is small. */
  readonly replaced: readonly (LiveVersion | undefined)[];
}

const NONE: Lookups = { existing: new Set(), replaced: [] };

async function lookUp(
  { tree, timeMs, pacing, rows: { entries } }: RangeState,
  keyspace: number,
  block: Uint8Array,
  onExisting: OnExisting,
): Promise<Lookups> {
  const existing = new Set<number>();
  const replaced: (LiveVersion | undefined)[] = [];
  const isIndexed = entries.isIndexed(keyspace);
  for (const rows = new StoredRowsReader(block, true); rows.next();) {
    const lookup = tree.get(briefDataKey(keyspace, rows.key));
    // An unnecessary await would cost a turn of the microtask queue per row.
    const found = lookup instanceof Promise ? await lookup : lookup;
    const { revision } = unexpired(found ?? UNUSED, timeMs);
    if (onExisting === 'keep') {
      if (revision > 0) existing.add(rows.index);
    } else if (revision !== (onExisting === 'compare' ? rows.revision : 0))
      return { ...NONE, failed: rows.index };
    if (found === undefined) replaced.push(UNUSED);
    else if (!isIndexed || found.value.length > KEPT_BYTES_MAX) replaced.push(undefined);
    else replaced.push({ revision: found.revision, value: copyBriefly(found.value) });
    pacing.charge(rowStepsOfSize(0));
    if (pacing.isOver) await pacing.wait();
  }
  return { existing, replaced };
}

/** Whether the tree has no version, not even a tombstone, from the first key of the block to its last one. */
async function isIntervalUnused(tree: Tree, keyspace: number, block: Uint8Array): Promise<boolean> {
  const rows = new StoredRowsReader(block, true);
  rows.next();
  const start = dataKey(keyspace, rows.key);
  while (rows.next());
  try {
    const cursor = tree.iterator({
      start,
      end: keySuccessor(dataKey(keyspace, rows.key)),
      allVersions: true,
    });
    try {
      return !(cursor.next() || (await cursor.load()));
    } finally {
      cursor.close();
    }
  } catch (error) {
    // The rows may not need what is damaged.
    if (error instanceof CorruptionError) return false;
    throw error;
  }
}

function listWrites(
  keyspace: number,
  block: Uint8Array,
  omitted: ReadonlySet<number>,
): readonly PlannedWrite[] {
  const writes: PlannedWrite[] = [];
  for (const rows = new StoredRowsReader(block, true); rows.next();)
    if (!omitted.has(rows.index))
      writes.push({ key: briefDataKey(keyspace, rows.key), value: rows.isValue ? rows.value : undefined });
  return writes;
}
