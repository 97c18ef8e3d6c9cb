import { compareBytes, maxKey, minKey, prefixEnd } from './bytes.ts';

/**
 * The keys in `[start, end)`, in the order of their bytes. Where an empty `end` stands for "after all keys", the field or
 * parameter says so. The functions here take both bounds literally.
 */
export interface KeyInterval {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

export function isWithin({ start, end }: KeyInterval, key: Uint8Array): boolean {
  return compareBytes(key, start) >= 0 && compareBytes(key, end) < 0;
}

/** The keys of both. Without any, `start` is not before `end`. */
export function intersection(a: KeyInterval, b: KeyInterval): KeyInterval {
  return { start: maxKey(a.start, b.start), end: minKey(a.end, b.end) };
}

/** Whether some keys belong to both. */
export function overlaps(a: KeyInterval, b: KeyInterval): boolean {
  return compareBytes(a.start, b.end) < 0 && compareBytes(b.start, a.end) < 0;
}

/** Whether a key with the prefix is in one of the intervals. */
export function hasPrefixAmong(prefix: Uint8Array, keys: readonly KeyInterval[]): boolean {
  const after = prefixEnd(prefix);
  return keys.some(
    ({ start, end }) =>
      compareBytes(prefix, end) < 0 && (after === undefined || compareBytes(start, after) < 0),
  );
}
