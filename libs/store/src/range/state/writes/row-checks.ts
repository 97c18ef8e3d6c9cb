import { EMPTY_BYTES, equalBytes, type KeyInterval } from '@holdfast/io';
import type { Pacing } from '@holdfast/expression';
import { readSeenMatches, readSeenRows, SeenRowsBuilder } from '@holdfast/wire';
import { dataKey, decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import { ConditionKind } from '../../../log/commands/command.ts';
import { readExpiry } from '../../../base/stored-value.ts';
import type { RangeDescriptor } from '../descriptor.ts';
import { entrySpaceAt } from '../split/entry-space.ts';
import { toUsedIntervals } from '../transactions/used-keys.ts';
import type { Step, AtomicMutation } from './atomic-mutation.ts';
import { type CountedRows, MatchCounter } from './count-matches.ts';

/** The check of a statement fails if rows that do not match have made it more than twice as costly, and this many reads more. */
const SPARE_READS = 256;

/** The state of a range that checks of intervals are compared with. */
export interface ComparedState extends Pick<CountedRows, 'tree' | 'revision' | 'nowMs' | 'version'> {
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

/** The checks of those statements that would still find the same rows, and no others. They would not by an index that is gone. */
async function findSameMatches(state: ComparedState, checks: readonly Step[]): Promise<ReadonlySet<Step>> {
  const { descriptor, revision = Number.POSITIVE_INFINITY } = state;
  const all = checks.flatMap((check) => {
    const bounds = check.condition === ConditionKind.sameMatches ? checkedInterval(check) : undefined;
    if (bounds === undefined) return [];
    const space = descriptor && entrySpaceAt(descriptor, revision, bounds, () => false);
    return { ...readSeenMatches(check.value), check, bounds, space };
  });
  const counter = new MatchCounter({ ...state, indexes: descriptor?.indexes ?? [] }, all);
  const same = new Set<Step>();
  for (const seen of all) {
    if (seen.keyspace !== decodeKeyspaceId(seen.check.key)) continue;
    const limits = { revisionMax: seen.check.conditionRevision, readsMax: 2 * seen.reads + SPARE_READS };
    const found = await counter.count(seen, limits);
    if (found?.count === seen.count && found.newestRevision === seen.newestRevision) same.add(seen.check);
  }
  return same;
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
  const sameMatches = await findSameMatches(state, unit.checks);
  const checks: Step[] = [];
  for (const check of unit.checks) {
    const interval = checkedInterval(check);
    if (interval === undefined) {
      checks.push(check);
      continue;
    }
    const holds =
      check.condition === ConditionKind.sameRows
        ? await hasSameRows(state, check, interval)
        : sameMatches.has(check);
    const constant = holds
      ? { condition: ConditionKind.none }
      : { condition: ConditionKind.revisionEquals, conditionRevision: -1 };
    const spans = check.condition === ConditionKind.sameRows ? undefined : readSeenMatches(check.value).spans;
    checks.push({ ...check, ...constant, compared: toUsedIntervals(interval, spans) });
  }
  return { ...unit, checks };
}
