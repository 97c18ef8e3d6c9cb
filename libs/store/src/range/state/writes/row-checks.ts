import { EMPTY_BYTES, equalBytes, type KeyInterval } from '@holdfast/io';
import type { Pacing } from '@holdfast/expression';
import { readSeenMatches, readSeenRows, SeenRowsBuilder } from '@holdfast/wire';
import { dataKey, decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import { ConditionKind } from '../../../log/commands/command.ts';
import { readExpiry } from '../../../base/stored-value.ts';
import type { RangeDescriptor } from '../descriptor.ts';
import { entrySpaceAt } from '../split/entry-space.ts';
import type { Step, AtomicMutation } from './atomic-mutation.ts';
import { type CountedRows, countMatches } from './count-matches.ts';

/** The check of a statement fails if rows that do not match have made it more than twice as costly, and this many reads more. */
const SPARE_READS = 256;

/** The state of a range that checks of intervals are compared with. */
export interface ComparedState extends Pick<CountedRows, 'tree' | 'revision' | 'nowMs'> {
  readonly descriptor: RangeDescriptor | undefined;
  readonly pacing: Pacing;
}

/** The interval that a check compares; undefined for a check of one key. */
export function checkedInterval({ condition, key, value }: Step): KeyInterval | undefined {
  if (!isOfInterval(condition)) return undefined;
  const { endKey } = condition === ConditionKind.sameRows ? readSeenRows(value) : readSeenMatches(value);
  const keyspace = decodeKeyspaceId(key);
  const end = endKey.length === 0 ? dataKey(keyspace + 1, EMPTY_BYTES) : dataKey(keyspace, endKey);
  return { start: key, end };
}

export function comparesRows({ checks }: AtomicMutation): boolean {
  return checks.some(({ condition }) => isOfInterval(condition));
}

function isOfInterval(condition: ConditionKind): boolean {
  return condition === ConditionKind.sameRows || condition === ConditionKind.sameMatches;
}

/** Whether a statement would still find the rows of the check, and no others. It would not by an index that is gone. */
async function hasSameMatches(state: ComparedState, check: Step, interval: KeyInterval): Promise<boolean> {
  const { descriptor, revision = Number.POSITIVE_INFINITY } = state;
  const seen = readSeenMatches(check.value);
  const space = descriptor && entrySpaceAt(descriptor, revision, interval, () => false);
  const rows = { ...state, space, indexes: descriptor?.indexes ?? [] };
  const limits = { revisionMax: check.conditionRevision, readsMax: 2 * seen.reads + SPARE_READS };
  return (await countMatches(rows, interval, seen, limits))?.count === seen.count;
}

/** Whether the interval still has the rows of the check. Reads at most one row more than those. */
async function hasSameRows(
  { tree, revision, nowMs }: ComparedState,
  check: Step,
  interval: KeyInterval,
): Promise<boolean> {
  const { count, digest } = readSeenRows(check.value);
  const seen = new SeenRowsBuilder();
  const cursor = tree.iterator({ ...interval, ...(revision !== undefined && { revision }) });
  try {
    while (cursor.next() || (await cursor.load())) {
      const expiresAtMs = readExpiry(cursor.value);
      if (expiresAtMs !== 0 && expiresAtMs <= nowMs) continue;
      if (seen.count === count) return false;
      seen.add(decodeUserKey(cursor.key), cursor.revision);
    }
  } finally {
    cursor.close();
  }
  return seen.count === count && equalBytes(seen.digest(), digest);
}

/**
 * Compares the intervals of a mutation with the tree, which must have everything before the mutation. The checks then are constant:
 * they hold for any version of their key, or for none.
 */
export async function withRowsCompared(state: ComparedState, unit: AtomicMutation): Promise<AtomicMutation> {
  const checks: Step[] = [];
  for (const check of unit.checks) {
    const interval = checkedInterval(check);
    if (interval === undefined) {
      checks.push(check);
      continue;
    }
    const holds = await (check.condition === ConditionKind.sameRows ? hasSameRows : hasSameMatches)(
      state,
      check,
      interval,
    );
    const constant = holds
      ? { condition: ConditionKind.none }
      : { condition: ConditionKind.revisionEquals, conditionRevision: -1 };
    checks.push({ ...check, ...constant, interval });
  }
  return { ...unit, checks };
}
