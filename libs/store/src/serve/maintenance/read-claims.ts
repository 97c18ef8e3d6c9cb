import { intersection, type KeyInterval } from '@holdfast/io';
import type { Reads } from '@holdfast/lsm';
import { TURN_STEPS } from '@holdfast/expression';
import type { ClaimPage } from '@holdfast/wire';
import { readExpiry } from '../../base/stored-value.ts';
import { ENTRY_STEPS, UNPACED } from '../../range/state/indexes/paced-work.ts';
import type { RangeIndex } from '../../range/state/indexes/range-index.ts';
import { dataKey, decodeUserKey } from '../../base/tree-keys.ts';
import { UniqueRows } from '../../range/state/unique/unique-rows.ts';

/** The claims that the rows of a unique index need at a revision. @param from `next` of the page before; empty at first */
export async function readClaims(
  tree: Reads,
  bounds: KeyInterval,
  index: RangeIndex,
  from: Uint8Array,
  { revision, nowMs }: { readonly revision: number; readonly nowMs: number },
): Promise<ClaimPage> {
  let steps = 0;
  const unique = UniqueRows.of([index], { ...UNPACED, charge: (more) => void (steps += more) });
  const claims: ClaimPage['claims'][number][] = [];
  const start = from.length === 0 ? bounds.start : dataKey(index.keyspace, from);
  const cursor = tree.iterator({ ...intersection(bounds, { start, end: bounds.end }), revision });
  try {
    while (cursor.next() || (await cursor.load())) {
      const row = decodeUserKey(cursor.key).slice();
      if (steps >= TURN_STEPS) return { claims, next: row };
      steps += ENTRY_STEPS;
      const dueMs = readExpiry(cursor.value);
      if (dueMs !== 0 && dueMs <= nowMs) continue;
      const claimed = unique?.needed(cursor.key, cursor.value) ?? [];
      for (const { key } of claimed) claims.push({ key: decodeUserKey(key).slice(), row });
    }
  } finally {
    cursor.close();
  }
  return { claims, next: undefined };
}
