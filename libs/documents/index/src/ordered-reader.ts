import { assert, decodeUtf8, EMPTY_BYTES } from '@holdfast/io';
import { Char, isDigit } from '@holdfast/json';
import { ORDERED_BYTES_MAX, Tag } from './ordered-writer.ts';

const NEGATIVE = 0x01;
const ZERO = 0x02;
const STRING_ESCAPE = 0xff;
const EXPONENT_ZERO = 0x80;
const LARGE_EXPONENT_MIN = 0xe1;
const SMALL_EXPONENT_MIN = 0x20;
/** JavaScript writes larger numbers with an exponent, and those below 1e-6. */
const PLAIN_DIGITS_MAX = 21;
const PLAIN_ZEROS_MAX = 6;

/** Reads consecutive values of an {@link OrderedWriter}. */
export class OrderedReader {
  #bytes: Uint8Array = EMPTY_BYTES;
  #at = 0;
  /** 0xff for values in descending order. */
  #mask = 0;

  /** @param at position of the next value */
  begin(bytes: Uint8Array, at: number): void {
    this.#bytes = bytes;
    this.#at = at;
  }

  /** Position after the last value. */
  get position(): number {
    return this.#at;
  }

  skip(descending: boolean): void {
    this.#read(descending, false);
  }

  /**
   * JSON text of the next value; undefined when it is missing. Numbers and strings are formatted as by
   * `JSON.stringify`.
   */
  value(descending: boolean): string | undefined {
    return this.#read(descending, true);
  }

  /**
   * The row key at the end of an entry, as written by {@link OrderedWriter.rowKey}: a view, or a copy when it was
   * complemented.
   */
  rowKey(descending: boolean): Uint8Array {
    const bytes = this.#bytes;
    if (!descending) return bytes.subarray(this.#at);
    const end = bytes.length - 2;
    const key = new Uint8Array(Math.max(0, end - this.#at));
    let length = 0;
    for (let i = this.#at; i < end; i++) {
      const byte = 0xff - bytes[i];
      key[length++] = byte;
      if (byte === 0) i++;
    }
    // A view of a short array moves it out of the heap, which costs more than all of the above.
    return length === key.length ? key : key.slice(0, length);
  }

  #read(descending: boolean, wanted: boolean): string | undefined {
    this.#mask = descending ? 0xff : 0;
    const start = this.#at;
    const text = this.#value(start + ORDERED_BYTES_MAX, wanted);
    // A truncated value ends at the limit, at any byte.
    if (this.#at > start + ORDERED_BYTES_MAX) this.#at = start + ORDERED_BYTES_MAX;
    return text;
  }

  #next(): number {
    return this.#bytes[this.#at++] ^ this.#mask;
  }

  #peek(): number {
    return this.#bytes[this.#at] ^ this.#mask;
  }

  #value(end: number, wanted: boolean): string | undefined {
    const tag = this.#next();
    switch (tag) {
      case Tag.missing:
        return undefined;
      case Tag.null:
        return 'null';
      case Tag.false:
        return 'false';
      case Tag.true:
        return 'true';
      case Tag.number:
        return this.#number(end, wanted);
      case Tag.string:
        return this.#string(end, wanted);
      case Tag.array:
      case Tag.object:
        return this.#composite(tag, end, wanted);
      default:
        // This tag replaces elements without entries of their own.
        return undefined;
    }
  }

  #composite(tag: number, end: number, wanted: boolean): string {
    const parts: string[] = [];
    while (this.#at < end && this.#peek() !== 0) parts.push(this.#value(end, wanted) ?? 'null');
    this.#at++;
    if (tag === Tag.array) return `[${parts.join(',')}]`;
    return `{${parts.map((part, i) => (i % 2 === 0 ? `${i === 0 ? '' : ','}${part}:` : part)).join('')}}`;
  }

  #string(end: number, wanted: boolean): string {
    const text: number[] = [];
    while (this.#at < end) {
      const byte = this.#next();
      if (byte === 0 && this.#next() !== STRING_ESCAPE) break;
      if (wanted) text.push(byte);
    }
    return wanted ? JSON.stringify(decodeUtf8(Uint8Array.from(text)) ?? '') : '';
  }

  #number(end: number, wanted: boolean): string {
    const sign = this.#next();
    if (sign === ZERO) return '0';
    if (sign === NEGATIVE) this.#mask ^= 0xff;
    const exponent = this.#exponent();
    let digits = '';
    while (this.#at < end) {
      const pair = this.#next();
      if (pair === 0) break;
      if (wanted) digits += String(pair - 1).padStart(2, '0');
    }
    if (sign === NEGATIVE) this.#mask ^= 0xff;
    if (!wanted) return '';
    if (digits.endsWith('0')) digits = digits.slice(0, -1);
    return (sign === NEGATIVE ? '-' : '') + decimalText(digits, exponent);
  }

  #exponent(): number {
    const first = this.#next();
    if (first >= SMALL_EXPONENT_MIN && first < LARGE_EXPONENT_MIN) return first - EXPONENT_ZERO;
    const isPositive = first >= LARGE_EXPONENT_MIN;
    const bytes = isPositive ? first - LARGE_EXPONENT_MIN + 1 : SMALL_EXPONENT_MIN - first;
    let size = 0;
    for (let i = 0; i < bytes; i++) size = size * 256 + (isPositive ? this.#next() : 0xff - this.#next());
    return isPositive ? size : -size;
  }
}

/** Formats 0.digits x 10^exponent as JavaScript does. @param digits neither the first nor the last is 0 */
export function decimalText(digits: string, exponent: number): string {
  if (exponent > PLAIN_DIGITS_MAX || exponent <= -PLAIN_ZEROS_MAX) {
    const fraction = digits.length > 1 ? `.${digits.slice(1)}` : '';
    return `${digits[0]}${fraction}e${exponent > 0 ? '+' : '-'}${Math.abs(exponent - 1)}`;
  }
  if (exponent <= 0) return `0.${'0'.repeat(-exponent)}${digits}`;
  if (exponent >= digits.length) return digits.padEnd(exponent, '0');
  return `${digits.slice(0, exponent)}.${digits.slice(exponent)}`;
}

/**
 * Whether an index returns the value exactly as it was written. False also for a few values for which that is true;
 * then the row is read, which is only slower.
 */
export function isCanonical(json: Uint8Array, start: number, end: number): boolean {
  const first = json[start];
  if (first === Char.openArray || first === Char.openObject) return false;
  if (first === Char.quote) {
    for (let i = start + 1; i < end; i++) if (json[i] === Char.backslash) return false;
    return true;
  }
  if (first !== Char.minus && !isDigit(first)) return true;
  const digits = first === Char.minus ? start + 1 : start;
  assert(digits < end, 'a number has digits');
  if (json[digits] === Char.zero) {
    if (end === digits + 1) return first !== Char.minus;
    if (json[digits + 2] === Char.zero) return false;
  }
  let hasPoint = false;
  for (let i = digits; i < end; i++) {
    if (json[i] === Char.dot) hasPoint = true;
    else if (!isDigit(json[i])) return false;
  }
  return end - digits <= PLAIN_DIGITS_MAX && !(hasPoint && json[end - 1] === Char.zero);
}
