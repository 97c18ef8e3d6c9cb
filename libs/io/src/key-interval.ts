import { compareBytes } from './bytes.ts';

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
  return {
    start: compareBytes(a.start, b.start) > 0 ? a.start : b.start,
    end: compareBytes(a.end, b.end) < 0 ? a.end : b.end,
  };
}
