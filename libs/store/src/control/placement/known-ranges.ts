import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { compareBytes, EMPTY_BYTES, type KeyInterval, type RangeId } from '@holdfast/io';
import { DATA_KEYS_END, dataKey } from '../../base/tree-keys.ts';

interface Known {
  readonly id: RangeId;
  readonly generation: number;
}

/** For each range the content with the highest generation. Later sources win a tie. */
export function pickNewest<T extends Known>(...sources: readonly Iterable<T>[]): Map<RangeId, T> {
  const newest = new Map<RangeId, T>();
  for (const source of sources) {
    for (const range of source) {
      if (range.generation >= (newest.get(range.id)?.generation ?? 0)) newest.set(range.id, range);
    }
  }
  return newest;
}

/** Whether the ranges include every key from the lowest start to the highest end. */
export function coverKeys(ranges: Iterable<KeyInterval>, first: Uint8Array, last: Uint8Array): boolean {
  let reached = first;
  for (const { start, end } of [...ranges].sort((a, b) => compareBytes(a.start, b.start))) {
    if (compareBytes(start, reached) > 0) return false;
    if (compareBytes(end, reached) > 0) reached = end;
  }
  return compareBytes(reached, last) >= 0;
}

/** Whether the ranges include the keys of all keyspaces. */
export function coverAllKeys(ranges: Iterable<KeyInterval>): boolean {
  return coverKeys(ranges, dataKey(SYSTEM_KEYSPACE_ID, EMPTY_BYTES), DATA_KEYS_END);
}

interface Bounded<K> extends Known {
  readonly start: K;
  readonly end: K;
}

/** Ranges that others have taken over, where the sources are of different age: see `isAbsorbedBy`. */
export function absorbedAmong<K>(
  ranges: Iterable<Bounded<K>>,
  compare: (a: K, b: K) => number,
): ReadonlySet<RangeId> {
  const absorbed = new Set<RangeId>();
  const sorted = [...ranges].sort((a, b) => compare(a.start, b.start) || b.generation - a.generation);
  /** Those that can have the next start. */
  let open: readonly Bounded<K>[] = [];
  for (const range of sorted) {
    const around = open.filter(({ end }) => compare(range.start, end) < 0);
    if (around.some(({ generation }) => generation > range.generation)) absorbed.add(range.id);
    open = [...around, range];
  }
  return absorbed;
}
