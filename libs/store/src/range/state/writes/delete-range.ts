import type { Tree } from '@holdfast/lsm';
import { EMPTY_BYTES } from '@holdfast/io';
import { decodeUserKey } from '../../../base/tree-keys.ts';
import { readExpiry } from '../../../base/stored-value.ts';

/** The keys that a deletion of a range removes. */
export interface FoundKeys {
  /** Tree keys, copied. */
  readonly keys: readonly Uint8Array[];
  /** How many of them had not expired. */
  readonly live: number;
  /** User key at which the deletion continues; empty = it is complete. */
  readonly resumeKey: Uint8Array;
}

/**
 * Most versions that the leader reads to determine the end of one deletion. The entry contains the end, because
 * replicas compact independently and would find different ones.
 */
const DELETION_READS_MAX = 100_000;

/**
 * The tree key before which `[start, end)` has at most `limit` keys with a value; `end` if all of it does.
 * @param isLast called for each of these rows; true ends the deletion after it
 */
export async function endOfDeletion(
  tree: Tree,
  start: Uint8Array,
  end: Uint8Array,
  limit: number,
  readsMax: number = DELETION_READS_MAX,
  isLast?: (key: Uint8Array, stored: Uint8Array) => Promise<boolean>,
): Promise<Uint8Array> {
  const cursor = tree.iterator({ start, end, readsMax });
  try {
    let isFull = false;
    for (let keys = 0; cursor.next() || (await cursor.load()); keys++) {
      if (keys === limit || isFull) return cursor.key.slice();
      if (isLast !== undefined) isFull = await isLast(cursor.key, cursor.value);
    }
    return cursor.stoppedAt ?? end;
  } finally {
    cursor.close();
  }
}

/** The first `limit` keys of `[start, end)` that have a value. @param nowMs time of the entry */
export async function findInRange(
  tree: Tree,
  start: Uint8Array,
  end: Uint8Array,
  limit: number,
  nowMs: number,
): Promise<FoundKeys> {
  const keys: Uint8Array[] = [];
  let live = 0;
  const cursor = tree.iterator({ start, end });
  try {
    while (cursor.next() || (await cursor.load())) {
      if (keys.length === limit) return { keys, live, resumeKey: decodeUserKey(cursor.key).slice() };
      keys.push(cursor.key.slice());
      const expiresAtMs = readExpiry(cursor.value);
      if (expiresAtMs === 0 || expiresAtMs > nowMs) live++;
    }
  } finally {
    cursor.close();
  }
  return { keys, live, resumeKey: EMPTY_BYTES };
}
