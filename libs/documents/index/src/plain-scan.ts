/**
 * Steps over JSON that is known to be valid, and so checks no syntax. On other bytes, the results mean nothing, but every loop still
 * stops at `end`.
 */
import { Char } from '@holdfast/json';

const ONES = 0x01010101;
const QUOTES = ONES * Char.quote;
const BACKSLASHES = ONES * Char.backslash;
const HIGH_BITS = (ONES * 0x80) | 0;
/** For shorter memory, creating a view costs more than it saves. */
const VIEW_BYTES_MIN = 2048;

/** A scan alternates between the memory of several tables. */
const VIEWS = new WeakMap<Uint8Array, DataView>();

/** A view for reading four bytes at once; undefined for short memory. */
export function getWordView(bytes: Uint8Array): DataView | undefined {
  if (bytes.length < VIEW_BYTES_MIN) return undefined;
  let view = VIEWS.get(bytes);
  if (view === undefined)
    VIEWS.set(bytes, (view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)));
  return view;
}

/** The position of the next quote or backslash. */
export function findStringStop(
  bytes: Uint8Array,
  view: DataView | undefined,
  at: number,
  end: number,
): number {
  let next = at;
  if (view !== undefined) {
    for (; next + 4 <= end; next += 4) {
      const four = view.getInt32(next, true);
      const quotes = four ^ QUOTES;
      const backslashes = four ^ BACKSLASHES;
      // The lowest set bit is in the first byte that has become zero.
      const stops = (((quotes - ONES) & ~quotes) | ((backslashes - ONES) & ~backslashes)) & HIGH_BITS;
      if (stops !== 0) return next + ((31 - Math.clz32(stops & (0 - stops))) >> 3);
    }
  }
  while (next < end && bytes[next] !== Char.quote && bytes[next] !== Char.backslash) next++;
  return next;
}

/** From after the name or the value of a top-level member, the position after the opening quote of the next name; `end` after the last member. */
export function findNextName(bytes: Uint8Array, view: DataView | undefined, at: number, end: number): number {
  let depth = 0;
  let isName = false;
  for (let next = at; next < end; next++) {
    const byte = bytes[next];
    if (byte === Char.quote) {
      if (isName) return next + 1;
      next--;
      do next = findStringStop(bytes, view, next + 2, end);
      while (next < end && bytes[next] !== Char.quote);
    } else if (byte === Char.comma) isName = depth === 0;
    else if (byte < Char.openArray) continue;
    else if (byte === Char.openObject || byte === Char.openArray) depth++;
    else if (byte === Char.closeObject || byte === Char.closeArray) depth--;
  }
  return end;
}
