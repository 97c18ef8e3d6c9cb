import { decodeUtf8, encodeUtf8, utf8 } from '@holdfast/io';
import { type Collation, OrderedWriter } from '@holdfast/index';
import { Char, nextItem, skipSpace, unescapeString } from '@holdfast/json';
import { Decimal, DIGITS_MAX, type Numeric, numericText, parseNumeric } from './decimal.ts';

/** The JSON text of an array, an object, or a number with more than {@link DIGITS_MAX} characters. */
export class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A JSON value in computations; undefined = missing. */
export type Value = undefined | null | boolean | number | Decimal | string | JsonText;

/** Whether a value is NULL in SQL: comparisons and aggregates treat null and missing alike. */
export function isNull(value: Value): value is undefined | null {
  return value === undefined || value === null;
}

export function isNumeric(value: Value): value is Numeric {
  return typeof value === 'number' || value instanceof Decimal;
}

/** Whether a sum can take a value: a number, or NULL, which it skips. */
export function isSummable(value: Value): boolean {
  return isNumeric(value) || isNull(value) || typeName(value) === 'number';
}

/** Reads the valid JSON value in `[start, end)`. */
export function readValue(json: Uint8Array, start: number, end: number): Value {
  switch (json[start]) {
    case Char.quote:
      return readString(json, start, end);
    case Char.openObject:
    case Char.openArray:
      return new JsonText(decodeUtf8(json.subarray(start, end)) ?? 'null');
    case Char.lowerT:
      return true;
    case Char.lowerF:
      return false;
    case Char.lowerN:
      return null;
    default:
      return readNumber(json, start, end);
  }
}

/** A string with a lone surrogate has no UTF-8 form, but it is valid JSON and a valid JavaScript string. */
function readString(json: Uint8Array, start: number, end: number): string | null {
  const text = decodeUtf8(unescapeString(json.subarray(start + 1, end - 1)));
  return text ?? (JSON.parse(decodeUtf8(json.subarray(start, end)) ?? 'null') as string | null);
}

/** Any number with at most this many digits is a safe integer. */
const SHORT_DIGITS_MAX = 15;

function readNumber(json: Uint8Array, start: number, end: number): number | Decimal | JsonText {
  const isNegative = json[start] === Char.minus;
  const first = isNegative ? start + 1 : start;
  if (end - first <= SHORT_DIGITS_MAX) {
    let [digits, exponent, at] = [0, 0, first];
    for (; at < end; at++) {
      const digit = json[at] - Char.zero;
      if (digit >= 0 && digit <= 9) digits = digits * 10 + digit;
      else if (json[at] === Char.dot) exponent = at + 1 - end;
      else break;
    }
    if (at === end) {
      for (; exponent < 0 && digits % 10 === 0; exponent++) digits /= 10;
      const signed = isNegative && digits !== 0 ? -digits : digits;
      return exponent === 0 ? signed : new Decimal(BigInt(signed), exponent);
    }
  }
  const text = decodeUtf8(json.subarray(start, end)) ?? '0';
  return end - first > DIGITS_MAX ? new JsonText(text) : parseNumeric(text);
}

/** Most parameters are such strings: printable ASCII without escape sequences. */
const PLAIN_STRING = /^"[ !#-[\]-~]*"$/;

/** @param text valid JSON */
export function valueOfJson(text: string): Value {
  if (PLAIN_STRING.test(text)) return text.slice(1, -1);
  const json = encodeUtf8(text.trim()) ?? utf8('null');
  return readValue(json, 0, json.length);
}

/** JSON text; undefined when the value is missing. */
export function toJsonText(value: Value): string | undefined {
  if (value === undefined) return undefined;
  if (value instanceof JsonText) return value.text;
  if (typeof value === 'number' || value instanceof Decimal) return numericText(value);
  return JSON.stringify(value);
}

/** Appends the complete ordered form of a value, without truncation. */
export function writeOrdered(writer: OrderedWriter, value: Value, collation: Collation): void {
  if (typeof value === 'string' && value.isWellFormed()) return writer.text(utf8(value), collation);
  const text = toJsonText(value);
  if (text === undefined) writer.missing();
  else writer.value(utf8(text), 0, false, undefined, collation);
}

/** Reused, because its memory costs more than most values. */
const orderedWriter = new OrderedWriter(Number.POSITIVE_INFINITY);

/** The complete ordered form of a value, without truncation. */
export function toOrderedBytes(value: Value, collation: Collation): Uint8Array {
  orderedWriter.clear();
  writeOrdered(orderedWriter, value, collation);
  return orderedWriter.view().slice();
}

export type TypeName = 'missing' | 'null' | 'boolean' | 'number' | 'string' | 'array' | 'object';

export function typeName(value: Value): TypeName {
  if (value === undefined) return 'missing';
  if (value === null) return 'null';
  if (value instanceof JsonText) {
    return value.text.startsWith('[') ? 'array' : value.text.startsWith('{') ? 'object' : 'number';
  }
  if (value instanceof Decimal) return 'number';
  return typeof value as 'boolean' | 'number' | 'string';
}

const TYPES_BY_FIRST_BYTE: ReadonlyMap<number, TypeName> = new Map([
  [Char.quote, 'string'],
  [Char.openArray, 'array'],
  [Char.openObject, 'object'],
  [Char.lowerT, 'boolean'],
  [Char.lowerF, 'boolean'],
  [Char.lowerN, 'null'],
]);

/** The number of elements of an array. */
export function countElements({ text }: JsonText): number {
  const json = utf8(text);
  let count = 0;
  for (let at = skipSpace(json, 1, json.length); json[at] !== Char.closeArray; at = nextItem(json, at))
    count++;
  return count;
}

/** The types that occur among the elements of an array. */
export function elementTypes({ text }: JsonText): ReadonlySet<TypeName> {
  const json = utf8(text);
  const firstBytes = new Uint8Array(256);
  for (let at = skipSpace(json, 1, json.length); json[at] !== Char.closeArray; at = nextItem(json, at)) {
    firstBytes[json[at]] = 1;
  }
  const types = new Set<TypeName>();
  for (const [byte, occurs] of firstBytes.entries())
    if (occurs === 1) types.add(TYPES_BY_FIRST_BYTE.get(byte) ?? 'number');
  return types;
}
