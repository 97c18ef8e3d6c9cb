import { EMPTY_BYTES, equalBytes, type KeyInterval } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { readSeenRows, SeenRowsBuilder } from '@holdfast/wire';
import { dataKey, decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import { ConditionKind } from '../../../log/commands/command.ts';
import { readExpiry } from '../../../base/stored-value.ts';
import type { Step, AtomicMutation } from './atomic-mutation.ts';

/** The interval that a check compares; undefined for a check of one key. */
export function checkedInterval({ condition, key, value }: Step): KeyInterval | undefined {
  if (condition !== ConditionKind.sameRows) return undefined;
  const { endKey } = readSeenRows(value);
  const keyspace = decodeKeyspaceId(key);
  const end = endKey.length === 0 ? dataKey(keyspace + 1, EMPTY_BYTES) : dataKey(keyspace, endKey);
  return { start: key, end };
}

export function comparesRows({ checks }: AtomicMutation): boolean {
  return checks.some(({ condition }) => condition === ConditionKind.sameRows);
}

/** Whether the interval still has the rows of the check. Reads at most one row more than those. */
async function hasSameRows(tree: Pick<Tree, 'iterator'>, check: Step, nowMs: number): Promise<boolean> {
  const { count, digest } = readSeenRows(check.value);
  const interval = checkedInterval(check);
  if (interval === undefined) return false;
  const seen = new SeenRowsBuilder();
  const cursor = tree.iterator(interval);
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
export async function withRowsCompared(
  tree: Pick<Tree, 'iterator'>,
  unit: AtomicMutation,
  nowMs: number,
): Promise<AtomicMutation> {
  const checks: Step[] = [];
  for (const check of unit.checks) {
    if (check.condition !== ConditionKind.sameRows) {
      checks.push(check);
      continue;
    }
    const holds = await hasSameRows(tree, check, nowMs);
    const constant = holds
      ? { condition: ConditionKind.none }
      : { condition: ConditionKind.revisionEquals, conditionRevision: -1 };
    checks.push({ ...check, ...constant, interval: checkedInterval(check) });
  }
  return { ...unit, checks };
}
