import { decodeUtf8, equalBytes, utf8 } from '@holdfast/io';

/** The content types of numbers that can be added and compared in transactions: see `StepKind`. */
const JSON_TYPE = utf8('application/json');
/** A whole number from 0 to 2^64 - 1, in decimal digits. Sums wrap around. */
export const U64_TYPE: Uint8Array = utf8('application/json; type=u64');
/** A whole number of up to {@link INTEGER_DIGITS_MAX} decimal digits. */
export const BIGINT_TYPE: Uint8Array = utf8('application/json; type=bigint');

/**
 * Digits of a whole number.
 *
 * Arithmetic with longer ones would delay other writes.
 */
export const INTEGER_DIGITS_MAX = 400;
export const U64_MAX: bigint = 2n ** 64n - 1n;

const INTEGER = /^(?:0|-?[1-9]\d*)$/;
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/** `u64` and `bigint` by their types; `double` is any JSON number. */
export type StoredNumber =
  | { readonly type: 'u64' | 'bigint'; readonly value: bigint }
  | { readonly type: 'double'; readonly value: number };

/** The number in a value; undefined if it has none. */
export function readNumber(contentType: Uint8Array, value: Uint8Array): StoredNumber | undefined {
  if (value.length > INTEGER_DIGITS_MAX) return undefined;
  const text = decodeUtf8(value) ?? '';
  if (equalBytes(contentType, JSON_TYPE)) {
    const number = NUMBER.test(text) ? Number(text) : Number.NaN;
    return Number.isFinite(number) ? { type: 'double', value: number } : undefined;
  }
  if (!INTEGER.test(text)) return undefined;
  const integer = BigInt(text);
  if (equalBytes(contentType, BIGINT_TYPE)) return { type: 'bigint', value: integer };
  return equalBytes(contentType, U64_TYPE) && integer >= 0n && integer <= U64_MAX
    ? { type: 'u64', value: integer }
    : undefined;
}

/** The value of a number. */
export function writeNumber({ type, value }: StoredNumber): {
  readonly contentType: Uint8Array;
  readonly value: Uint8Array;
} {
  const contentType = type === 'u64' ? U64_TYPE : type === 'bigint' ? BIGINT_TYPE : JSON_TYPE;
  return { contentType, value: utf8(String(value)) };
}

/** The integer that an increment finds in a value: decimal digits as in JSON, in the safe range. Undefined for any other value. */
export function parseCounter(value: Uint8Array): number | undefined {
  if (value.length > 17) return undefined;
  const text = decodeUtf8(value);
  if (text === undefined || !/^(0|-?[1-9][0-9]*)$/.test(text)) return undefined;
  const counter = Number(text);
  return Number.isSafeInteger(counter) ? counter : undefined;
}
