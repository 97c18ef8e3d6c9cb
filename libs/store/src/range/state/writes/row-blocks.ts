/** Blocks of sorted rows, from loads and from restores into ranges that are in use. A block is the only op of its command. */
import { EMPTY_BYTES, keySuccessor } from '@holdfast/io';
import { CorruptionError, type Tree } from '@holdfast/lsm';
import { encodeTransactionAnswer, StoredRowsReader } from '@holdfast/wire';
import { briefDataKey, dataKey, decodeKeyspaceId } from '../../../base/tree-keys.ts';
import { ConditionKind } from '../../../log/commands/command.ts';
import { rowStepsOfSize } from '../indexes/paced-work.ts';
import type { RangeState } from '../range-state.ts';
import type { AtomicMutation } from './atomic-mutation.ts';
import { unexpired, UNUSED } from './command-overlay.ts';
import { APPLIED, type MutationOutcome, refused } from './outcome.ts';
import type { PlannedWrite } from './planned-write.ts';

/** What becomes of a key that has a value: its row is written or left out, or the whole block is refused. */
type OnExisting = 'replace' | 'keep' | 'refuse';

/** Applies a `putRows`, with the outcome of the transaction that it stands for. */
export async function putRows(
  state: RangeState,
  { revision, success: [{ key, value, condition }] }: AtomicMutation,
): Promise<MutationOutcome> {
  const onExisting = condition === ConditionKind.absent ? 'refuse' : 'replace';
  const outcome = await writeBlock(state, decodeKeyspaceId(key), value, revision, onExisting);
  const succeeded = outcome.verdict === 'applied';
  if (!succeeded && outcome.verdict !== 'condition-failed') return outcome;
  const failedCheck = succeeded ? undefined : outcome.counter;
  return { ...APPLIED, revision, succeeded, payload: encodeTransactionAnswer({ failedCheck, results: [] }) };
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
  const isUnused = await isIntervalUnused(tree, keyspace, block);
  const needsLookups = !isUnused && onExisting !== 'replace';
  const { existing, hasExpired } = needsLookups ? await lookUp(state, keyspace, block, onExisting) : NONE;
  if (onExisting === 'refuse' && existing.size > 0)
    return { ...refused('condition-failed', 0), counter: Math.min(...existing) };
  if (documents.validator.has(keyspace)) {
    const refusal = await documents.validate(listWrites(keyspace, block, existing));
    if (refusal !== undefined) return refusal;
  }
  const replaced = isUnused || (needsLookups && !hasExpired) ? UNUSED : undefined;
  const prefix = dataKey(keyspace, EMPTY_BYTES);
  let count = 0;
  for (const rows = new StoredRowsReader(block, true); rows.next();) {
    if (existing.has(rows.index)) continue;
    count++;
    state.rows.writeStored(prefix, rows, revision, replaced);
    pacing.charge(rowStepsOfSize(0));
    if (pacing.isOver) await pacing.wait();
  }
  // Otherwise the batch also has their times of expiry.
  if (isUnused && state.batch.count === count) state.batch.markLoaded();
  return { ...APPLIED, revision, counter: count };
}

interface Lookups {
  /** The positions of the rows whose keys have values. */
  readonly existing: ReadonlySet<number>;
  /** Another key has an expired value, whose index entries still exist. */
  readonly hasExpired: boolean;
}

const NONE: Lookups = { existing: new Set(), hasExpired: false };

async function lookUp(
  { tree, timeMs, pacing }: RangeState,
  keyspace: number,
  block: Uint8Array,
  onExisting: OnExisting,
): Promise<Lookups> {
  const existing = new Set<number>();
  let hasExpired = false;
  for (const rows = new StoredRowsReader(block, true); rows.next();) {
    const lookup = tree.get(briefDataKey(keyspace, rows.key));
    // An unnecessary await would cost a turn of the microtask queue per row.
    const found = lookup instanceof Promise ? await lookup : lookup;
    if (found !== undefined && unexpired(found, timeMs).value === undefined) hasExpired = true;
    else if (found !== undefined) existing.add(rows.index);
    if (existing.size > 0 && onExisting === 'refuse') break;
    pacing.charge(rowStepsOfSize(0));
    if (pacing.isOver) await pacing.wait();
  }
  return { existing, hasExpired };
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
    if (!omitted.has(rows.index)) writes.push({ key: briefDataKey(keyspace, rows.key), value: rows.value });
  return writes;
}
