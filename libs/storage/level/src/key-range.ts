import { compareBytes } from '@holdfast/io';
import type { Encoded } from './format.ts';
import { toBytes } from './format.ts';
import { storedKey } from './stored-key.ts';

/** The range options of `abstract-level`, already encoded. */
export interface RangeOptions {
  readonly gt?: Encoded | undefined;
  readonly gte?: Encoded | undefined;
  readonly lt?: Encoded | undefined;
  readonly lte?: Encoded | undefined;
}

/** Stored keys from `start` (included) to `end` (excluded); undefined: unbounded. */
export interface KeyRange {
  readonly start: Uint8Array | undefined;
  readonly end: Uint8Array | undefined;
}

/** `gte` has priority over `gt`, and `lte` over `lt`, as in `abstract-level`. */
export function keyRange({ gt, gte, lt, lte }: RangeOptions): KeyRange {
  const bound = (key: Encoded | undefined, extra: number): Uint8Array | undefined =>
    key === undefined ? undefined : storedKey(toBytes(key), extra);
  return { start: bound(gte, 0) ?? bound(gt, 1), end: bound(lte, 1) ?? bound(lt, 0) };
}

export function isInRange(key: Uint8Array, { start, end }: KeyRange): boolean {
  if (start !== undefined && compareBytes(key, start) < 0) return false;
  return end === undefined || compareBytes(key, end) < 0;
}
