import type { Atomic, AtomicResult, Keyspace, StoredItem } from '@holdfast/client';
import { type Random, randomChance, randomPick } from '@holdfast/io';

/** Half of the transactions have an idempotency key: they are sent again when there is no response. */
export function maybeOnce(random: Random, name: string): { readonly idempotencyKey?: string } {
  return randomChance(random, 0.5) ? { idempotencyKey: name } : {};
}

/** Where the keys of a workload are: in the range of one prefix, or in those of all, so that transactions span ranges. */
export function drawPrefixes(random: Random, prefixes: readonly string[]): readonly string[] {
  return randomChance(random, 0.7) ? prefixes : [randomPick(random, prefixes)];
}

/** Values and revisions of keys at one revision: a read-only transaction. */
export async function readTogether<T>(
  keyspace: Keyspace<T>,
  keys: readonly string[],
  deadlineMs: number,
): Promise<ReadonlyMap<string, StoredItem<T> | undefined>> {
  const reads = keyspace.atomic();
  for (const key of keys) reads.get(key);
  const { results } = await reads.commit({ deadlineMs });
  return new Map(keys.map((key, i) => [key, results[i] as StoredItem<T> | undefined]));
}

/** Adds checks that these keys have not changed since they were read. */
export function checkUnchanged<T>(
  transaction: Atomic<T>,
  items: ReadonlyMap<string, StoredItem<T> | undefined>,
): void {
  for (const [key, item] of items) transaction.check(key, { revision: item?.revision ?? 0 });
}

/** Attempts of an operation that conflicts with others. */
const ATTEMPTS_MAX = 3;

/**
 * Repeats a transaction until it commits. Undefined: each attempt found changed data or nothing to do, and wrote
 * nothing.
 *
 * @param judged called for each verdict. A failed check has gone through the log as well: of conflicting transactions
 * one succeeds, and the others have no guarantee.
 */
export async function attempt(
  transaction: () => Promise<AtomicResult | undefined>,
  judged: () => void,
): Promise<AtomicResult | undefined> {
  for (let i = 0; i < ATTEMPTS_MAX; i++) {
    const result = await transaction();
    if (result === undefined) return undefined;
    judged();
    if (result.committed) return result;
  }
  return undefined;
}
