import { intersection, type KeyInterval, keyText } from '@holdfast/io';
import type { Reads } from '@holdfast/lsm';
import { TURN_STEPS } from '@holdfast/query';
import { readExpiry } from '../../base/stored-value.ts';
import { ENTRY_STEPS, rowSteps } from '../../range/state/indexes/paced-work.ts';
import type { RangeIndex } from '../../range/state/indexes/range-index.ts';
import { dataKey, decodeUserKey } from '../../base/tree-keys.ts';
import { UniqueRows } from '../../range/state/unique/unique-rows.ts';

/** The claims that rows need, as JSON. Byte strings have one character per byte. */
export interface ReadClaims {
  /** User keys of claim and row. */
  readonly claims: readonly (readonly [claim: string, row: string])[];
  /** Start of the next page; undefined after the last one. */
  readonly next: string | undefined;
}

/** The claims that the rows of a unique index need at a revision. @param from `next` of the page before; empty at first */
export async function readClaims(
  tree: Reads,
  bounds: KeyInterval,
  index: RangeIndex,
  from: Uint8Array,
  { revision, nowMs }: { readonly revision: number; readonly nowMs: number },
): Promise<ReadClaims> {
  const unique = UniqueRows.of([index]);
  const claims: [string, string][] = [];
  const start = from.length === 0 ? bounds.start : dataKey(index.keyspace, from);
  const cursor = tree.iterator({ ...intersection(bounds, { start, end: bounds.end }), revision });
  try {
    for (let steps = 0; cursor.next() || (await cursor.load());) {
      const row = decodeUserKey(cursor.key);
      if (steps >= TURN_STEPS) return { claims, next: keyText(row) };
      steps += rowSteps(cursor.value);
      const dueMs = readExpiry(cursor.value);
      if (dueMs !== 0 && dueMs <= nowMs) continue;
      const claimed = unique?.needed(cursor.key, cursor.value) ?? [];
      steps += ENTRY_STEPS * claimed.length;
      for (const { key } of claimed) claims.push([keyText(decodeUserKey(key)), keyText(row)]);
    }
  } finally {
    cursor.close();
  }
  return { claims, next: undefined };
}
