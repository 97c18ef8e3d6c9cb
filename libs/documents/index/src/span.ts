import {
  compareBytes,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  intersection,
  isWithin,
  type KeyInterval,
  prefixEnd,
} from '@holdfast/io';
import { OrderedReader } from './ordered-reader.ts';
import { ORDERED_BYTES_MAX, OrderedWriter, Tag } from './ordered-writer.ts';

// A span is an interval of values, in the ascending order of an `OrderedWriter`.

/** Greater than every value. */
const LAST = Uint8Array.of(0xff);

export type OrderedType = 'null' | 'boolean' | 'number' | 'string' | 'array' | 'object';

const TYPES: Readonly<Record<OrderedType, KeyInterval>> = {
  null: { start: Uint8Array.of(Tag.missing), end: Uint8Array.of(Tag.false) },
  boolean: { start: Uint8Array.of(Tag.false), end: Uint8Array.of(Tag.true + 1) },
  number: { start: Uint8Array.of(Tag.number), end: Uint8Array.of(Tag.number + 1) },
  string: { start: Uint8Array.of(Tag.string), end: Uint8Array.of(Tag.string + 1) },
  array: { start: Uint8Array.of(Tag.array), end: Uint8Array.of(Tag.array + 1) },
  object: { start: Uint8Array.of(Tag.object), end: Uint8Array.of(Tag.object + 1) },
};

export const EVERYTHING: KeyInterval = { start: EMPTY_BYTES, end: LAST };
/**
 * All keys of rows. Unlike a value, a key can begin with any byte, so the end is longer than the longest key, which has
 * 4,096 bytes.
 */
export const ALL_KEYS: KeyInterval = { start: EMPTY_BYTES, end: new Uint8Array(4097).fill(0xff) };
export const MISSING: KeyInterval = { start: Uint8Array.of(Tag.missing), end: Uint8Array.of(Tag.null) };
export const NOT_NULL: KeyInterval = { start: Uint8Array.of(Tag.false), end: LAST };

/** All values that are comparable with this type. Null and missing are one type. */
export function spanOfType(type: OrderedType): KeyInterval {
  return TYPES[type];
}

/** The type of a value in ordered form. */
export function typeSpan(value: Uint8Array): KeyInterval {
  return Object.values(TYPES).find((span) => isWithin(span, value)) ?? EVERYTHING;
}

/** The values with this prefix: one value, or all strings with a prefix. */
export function spanOfPrefix(bytes: Uint8Array): KeyInterval {
  const start = bytes.subarray(0, ORDERED_BYTES_MAX);
  return { start, end: prefixEnd(start) ?? LAST };
}

/** Values less than `value`, or up to it. If the index truncates the value, all with the same beginning are included. */
export function spanUpTo(value: Uint8Array, inclusive: boolean): KeyInterval {
  const { start, end } = spanOfPrefix(value);
  return { start: EMPTY_BYTES, end: inclusive || isCut(value) ? end : start };
}

/** Values greater than `value`, or from it on; truncated values as in {@link spanUpTo}. */
export function spanFrom(value: Uint8Array, inclusive: boolean): KeyInterval {
  const { start, end } = spanOfPrefix(value);
  return { start: inclusive || isCut(value) ? start : end, end: LAST };
}

function isCut(value: Uint8Array): boolean {
  return value.length >= ORDERED_BYTES_MAX;
}

/** The intersection; undefined when it is empty. */
export function intersectSpans(a: KeyInterval, b: KeyInterval): KeyInterval | undefined {
  const both = intersection(a, b);
  return compareBytes(both.start, both.end) < 0 ? both : undefined;
}

/** Sorts spans and joins adjacent ones. */
export function joinSpans(spans: readonly KeyInterval[]): readonly KeyInterval[] {
  const joined: KeyInterval[] = [];
  for (const span of spans.toSorted((a, b) => compareBytes(a.start, b.start))) {
    const last = joined.at(-1);
    if (last === undefined || compareBytes(span.start, last.end) > 0) joined.push(span);
    else if (compareBytes(span.end, last.end) > 0)
      joined[joined.length - 1] = { start: last.start, end: span.end };
  }
  return joined;
}

/** Whether the span has one value only, so that its entries are sorted by the next field of the index. */
export function isOneValue({ start, end }: KeyInterval): boolean {
  if (start.length === 0 || !equalBytes(prefixEnd(start) ?? LAST, end)) return false;
  // Neither the beginning of a string nor the tag of a type is a value.
  const reader = new OrderedReader();
  reader.begin(start, 0);
  reader.skip(false);
  return reader.position === start.length;
}

/** All entries that begin with `prefix`, whether a value or the key of a row follows it. */
export function entriesWithPrefix(prefix: Uint8Array): KeyInterval {
  return { start: prefix, end: prefixEnd(prefix) ?? LAST };
}

/**
 * The keys that consist of `prefix` and a value of the span.
 *
 * In a descending field, the bytes of values are complemented. The complements of all values with the prefix `start`
 * begin with the complement of `start`, and come last.
 */
export function keysIn(prefix: Uint8Array, span: KeyInterval, descending: boolean): KeyInterval {
  if (!descending) return { start: concatBytes([prefix, span.start]), end: concatBytes([prefix, span.end]) };
  const toEntries = (value: Uint8Array): KeyInterval =>
    entriesWithPrefix(concatBytes([prefix, value.map((byte) => 0xff - byte)]));
  const behind = (value: Uint8Array): Uint8Array => toEntries(value).end;
  // Callers append to the start of one value, so it must be complete. The end of its span lacks trailing FF bytes.
  if (span.start.length > 0 && equalBytes(prefixEnd(span.start) ?? LAST, span.end))
    return toEntries(span.start);
  // LAST is after all values, so its complement is before all.
  const start = equalBytes(span.end, LAST) ? prefix : behind(span.end);
  return { start, end: behind(span.start) };
}

/**
 * The entries that begin with `prefix`, which ends after the last field, and whose rows have keys in the span.
 *
 * @param descending of the last field: the keys after it are complemented
 */
export function rowsIn(prefix: Uint8Array, { start, end }: KeyInterval, descending: boolean): KeyInterval {
  const isOpen = equalBytes(end, ALL_KEYS.end);
  const all = entriesWithPrefix(prefix);
  if (!descending) {
    return { start: concatBytes([prefix, start]), end: isOpen ? all.end : concatBytes([prefix, end]) };
  }
  const behind = (key: Uint8Array): Uint8Array => {
    const writer = new OrderedWriter(Number.POSITIVE_INFINITY);
    writer.rowKey(key, true);
    return prefixEnd(concatBytes([prefix, writer.view()])) ?? LAST;
  };
  return { start: isOpen ? all.start : behind(end), end: behind(start) };
}

/** In the collation `time`: the values that are neither null nor missing, whether or not they are times. */
export const PRESENT_TIMES: KeyInterval = { start: Uint8Array.of(Tag.null), end: LAST };
