import { EMPTY_BYTES, equalBytes } from '@holdfast/io';
import {
  Char,
  isDigit,
  skipColon,
  skipComma,
  skipPlain,
  skipSpace,
  skipString,
  skipValue,
  unescapeInto,
  unescapeString,
  ValueEnds,
} from '@holdfast/json';
import { type Collation, toTimeKey } from './collation.ts';

/**
 * JSON values as bytes with the same order, so that a comparison corresponds to one interval of keys:
 *
 * ```
 * missing  10
 * null     11
 * false    12
 * true     13
 * number   20 | 01 negative, 02 zero, 03 positive | exponent | digits          -1 < -0.0 = 0 < 0.5 < 1 = 1.0 = 1e0
 * string   30 | UTF-8, 00 as 00 ff | 00 01                                     by code point
 * array    40 | items | 00                                                     item by item
 * object   50 | name as a string, value, … in the order of the names | 00      name by name
 * ```
 *
 * A number other than zero is 0.d1d2… x 10^exponent with d1 > 0, exact for any number of digits. Exponents from -96 to 96
 * are 80 + e. Larger ones are e1..e6 followed by 1 to 6 bytes, big-endian; smaller ones are 1f..1a followed by the
 * complement. There are two digits per byte, plus 1, followed by 00. For a negative number, exponent and digits are
 * complemented.
 *
 * In the {@link Collation} `time`, a time is written as the string of its instant. Null is written as missing, and any other value as
 * null: it compares and sorts as NULL, but is outside of the interval of `IS NULL`.
 *
 * The bytes of a value are never a prefix of another value, so bytes after a value do not change the order. Values are
 * truncated at {@link ORDERED_BYTES_MAX}. Those with the same beginning differ only in their documents.
 */
export const Tag = {
  missing: 0x10,
  null: 0x11,
  false: 0x12,
  true: 0x13,
  number: 0x20,
  string: 0x30,
  array: 0x40,
  object: 0x50,
} as const;

/** Longest value in an index, in bytes. */
export const ORDERED_BYTES_MAX = 512;

const Sign = { negative: 0x01, zero: 0x02, positive: 0x03 } as const;
const END = 0x00;
/** Follows the END of a string, and is less than the byte after a zero byte inside a string. */
const STRING_END = 0x01;
const SMALL_EXPONENT_MAX = 96;
const SMALL_EXPONENT_ZERO = 0x80;
const LARGE_EXPONENT = 0xe0;
const LARGE_NEGATIVE_EXPONENT = 0x20;
const EXPONENT_BYTES_MAX = 6;
/** Larger exponents are reduced to this one. No program writes them. */
const EXPONENT_MAX = 2 ** (8 * EXPONENT_BYTES_MAX) - 1;
const FIRST_CAPACITY = 64;
/** Shorter strings are written byte by byte, which costs less than the views for a copy. */
const COPIED_BYTES_MIN = 64;
/** An empty name and a value of one byte. */
const MEMBER_BYTES_MIN = 4;
/** Smaller objects are sorted again, which costs less than remembering them. */
const REMEMBERED_OBJECT_BYTES_MIN = 4096;

/** Greatest growth of a value in relation to its JSON text: `1,` in an array becomes five bytes. */
const GROWTH_MAX = 3;

/** Writes consecutive values into reusable memory. */
export class OrderedWriter {
  /** Whether the collation has written the last value differently, so that it cannot be read back. */
  isRespelled = false;
  readonly #valueBytesMax: number;
  #bytes = new Uint8Array(FIRST_CAPACITY);
  #length = 0;
  #end = 0;
  /** End of the JSON text; a number can end there. */
  #textEnd = 0;
  #cut = false;
  readonly #ends = new ValueEnds();
  /** During {@link inOneDocument}: the members of large objects, by position. */
  #objects: Map<number, Members> | undefined;
  #isInOneDocument = false;
  /** The text that the remembered positions refer to. */
  #remembered: Uint8Array | undefined;

  /** @param valueBytesMax values are truncated at this length; Infinity compares them completely */
  constructor(valueBytesMax: number = ORDERED_BYTES_MAX) {
    this.#valueBytesMax = valueBytesMax;
  }

  get length(): number {
    return this.#length;
  }

  clear(): void {
    this.#length = 0;
    this.#cut = false;
  }

  /** Whether a value since the last `clear` was truncated. */
  get isCut(): boolean {
    return this.#cut;
  }

  /** A view that is valid until the next write. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** The written bytes, in memory of their own. */
  copy(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
  }

  setByte(at: number, value: number): void {
    this.#bytes[at] = value;
  }

  /** Appends bytes unchanged. */
  bytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /**
   * Ends an entry with the key of its row. The keys have the direction of the last field, so one index serves an order
   * and its reverse.
   */
  rowKey(key: Uint8Array, descending: boolean): void {
    if (!descending) {
      this.bytes(key);
      return;
    }
    for (const byte of key) {
      this.byte(0xff - byte);
      if (byte === 0) this.byte(0x00);
    }
    this.byte(0xff - END);
    this.byte(0xff - STRING_END);
  }

  missing(descending = false): void {
    this.isRespelled = false;
    this.byte(descending ? 0xff - Tag.missing : Tag.missing);
  }

  /**
   * Appends the valid JSON value at `at`.
   *
   * @param descending reverses the order
   * @param end after the value, or further if the byte after the value is not a digit
   */
  value(
    json: Uint8Array,
    at: number,
    descending = false,
    end = json.length,
    collation: Collation = 'binary',
  ): void {
    const bytesMax = Math.min(this.#valueBytesMax, GROWTH_MAX * (end - at + FIRST_CAPACITY));
    this.#reserve(bytesMax);
    this.#end = this.#length + bytesMax;
    this.#textEnd = end;
    if (this.#isInOneDocument && json !== this.#remembered) this.#forget(json);
    const start = this.#length;
    this.isRespelled = false;
    if (collation === 'binary' || json[at] === Char.quote) this.#value(json, at, collation);
    else {
      this.isRespelled = true;
      this.#push(json[at] === Char.lowerN ? Tag.missing : Tag.null);
    }
    if (!this.#isInOneDocument) this.#ends.clear();
    if (descending) this.invert(start);
  }

  /**
   * Runs `write`, during which no text may change. While consecutive values are parts of the same text, a large object is sorted only
   * once, although it is written both within an array and as its element.
   */
  inOneDocument<T>(write: () => T): T {
    this.#isInOneDocument = true;
    try {
      return write();
    } finally {
      this.#isInOneDocument = false;
      this.#forget(undefined);
    }
  }

  #forget(next: Uint8Array | undefined): void {
    this.#remembered = next;
    this.#objects = undefined;
    this.#ends.clear();
  }

  /** Appends a string, given as UTF-8 without quotes and escapes. */
  text(text: Uint8Array, collation: Collation = 'binary'): void {
    const bytesMax = Math.min(this.#valueBytesMax, GROWTH_MAX * (text.length + FIRST_CAPACITY));
    this.#reserve(bytesMax);
    this.#end = this.#length + bytesMax;
    this.#collated(text, 0, text.length, collation);
  }

  /** Reverses the order of everything from `start` on. */
  invert(start: number): void {
    for (let i = start; i < this.#length; i++) this.#bytes[i] = 0xff - this.#bytes[i];
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }

  #push(byte: number): void {
    if (this.#length < this.#end) this.#bytes[this.#length++] = byte;
    else this.#cut = true;
  }

  get #isFull(): boolean {
    return this.#length === this.#end;
  }

  /** Returns the position after the value, unless the writer is full. */
  #value(json: Uint8Array, at: number, collation: Collation = 'binary'): number {
    switch (json[at]) {
      case Char.quote: {
        const plainEnd = skipPlain(json, at + 1, json.length);
        if (json[plainEnd] === Char.quote) {
          this.#collated(json, at + 1, plainEnd, collation);
          return plainEnd + 1;
        }
        const end = skipString(json, at, json.length);
        const text = unescapeString(json, at + 1, end - 1);
        this.#collated(text, 0, text.length, collation);
        return end;
      }
      case Char.openObject:
        return this.#object(json, at);
      case Char.openArray:
        return this.#array(json, at);
      case Char.lowerT:
        this.#push(Tag.true);
        break;
      case Char.lowerF:
        this.#push(Tag.false);
        break;
      case Char.lowerN:
        this.#push(Tag.null);
        break;
      default:
        this.#number(json, at);
    }
    return skipValue(json, at, this.#textEnd, 0);
  }

  #collated(text: Uint8Array, from: number, end: number, collation: Collation): void {
    if (collation === 'binary') return this.#string(text, from, end);
    const key = toTimeKey(text, from, end);
    this.isRespelled = key === undefined || !equalBytes(key, text.subarray(from, end));
    if (key === undefined) this.#push(Tag.null);
    else this.#string(key);
  }

  /** Appends the string `text[from .. end)`. */
  #string(text: Uint8Array, from = 0, end = text.length): void {
    this.#push(Tag.string);
    let start = from;
    if (end - start >= COPIED_BYTES_MIN) {
      // The part before the first zero byte needs no escapes.
      const fitting = text.subarray(start, Math.min(end, start + this.#end - this.#length));
      const zero = fitting.indexOf(0);
      const plain = zero === -1 ? fitting : fitting.subarray(0, zero);
      this.#bytes.set(plain, this.#length);
      this.#length += plain.length;
      start += plain.length;
    }
    // Local variables instead of `#push`, so that a string of zero bytes stays within the cost of its characters.
    const [bytes, limit] = [this.#bytes, this.#end];
    let length = this.#length;
    for (let i = start; i < end && length < limit; i++) {
      if ((bytes[length++] = text[i]) === 0 && length < limit) bytes[length++] = 0xff;
    }
    this.#length = length;
    this.#push(END);
    this.#push(STRING_END);
  }

  #array(json: Uint8Array, at: number): number {
    this.#push(Tag.array);
    let next = skipSpace(json, at + 1, json.length);
    while (json[next] !== Char.closeArray && !this.#isFull) next = skipComma(json, this.#value(json, next));
    this.#push(END);
    return next + 1;
  }

  #object(json: Uint8Array, at: number): number {
    this.#push(Tag.object);
    const { members, behind } = this.#objects?.get(at) ?? this.#readMembers(json, at);
    for (const { bytes, start, end, value } of members) {
      if (this.#isFull) break;
      this.#string(bytes, start, end);
      this.#value(json, value);
    }
    this.#push(END);
    return behind;
  }

  #readMembers(json: Uint8Array, at: number): Members {
    // A later value can have more room left than this one.
    const room = this.#isInOneDocument ? this.#valueBytesMax : this.#end - this.#length;
    const found = readMembers(json, at, Math.floor(room / MEMBER_BYTES_MIN) + 1, this.#ends);
    if (this.#isInOneDocument && found.behind - at >= REMEMBERED_OBJECT_BYTES_MIN)
      (this.#objects ??= new Map()).set(at, found);
    return found;
  }

  #number(json: Uint8Array, at: number): void {
    this.#push(Tag.number);
    const isNegative = json[at] === Char.minus;
    const first = isNegative ? at + 1 : at;
    // Positions of the first and last non-zero digit, and the number of digits before the decimal point.
    let from = -1;
    let to = -1;
    let leading = 0;
    let wholeDigits = 0;
    let seenPoint = false;
    let next = first;
    for (; next < this.#textEnd; next++) {
      const char = json[next];
      if (char === Char.dot) {
        seenPoint = true;
        continue;
      }
      if (!isDigit(char)) break;
      if (!seenPoint) wholeDigits++;
      if (char !== Char.zero) {
        if (from === -1) from = next;
        to = next;
      } else if (from === -1) {
        leading++;
      }
    }
    if (from === -1) {
      this.#push(Sign.zero);
      return;
    }
    this.#push(isNegative ? Sign.negative : Sign.positive);
    const start = this.#length;
    this.#exponent(wholeDigits - leading + writtenExponent(json, next, this.#textEnd));
    this.#digits(json, from, to);
    if (isNegative) this.invert(start);
  }

  #digits(json: Uint8Array, from: number, to: number): void {
    let tens = -1;
    for (let i = from; i <= to && !this.#isFull; i++) {
      if (json[i] === Char.dot) continue;
      const digit = json[i] - Char.zero;
      if (tens === -1) {
        tens = digit;
      } else {
        this.#push(10 * tens + digit + 1);
        tens = -1;
      }
    }
    if (tens !== -1) this.#push(10 * tens + 1);
    this.#push(END);
  }

  #exponent(exponent: number): void {
    const size = Math.abs(exponent);
    if (size <= SMALL_EXPONENT_MAX) {
      this.#push(SMALL_EXPONENT_ZERO + exponent);
      return;
    }
    let bytes = 1;
    while (size >= 2 ** (8 * bytes)) bytes++;
    this.#push(exponent > 0 ? LARGE_EXPONENT + bytes : LARGE_NEGATIVE_EXPONENT - bytes);
    for (let i = bytes - 1; i >= 0; i--) {
      const byte = Math.floor(size / 2 ** (8 * i)) % 256;
      this.#push(exponent > 0 ? byte : 0xff - byte);
    }
  }
}

/** @param at position after the digits of a number @returns its exponent; 0 without one */
function writtenExponent(json: Uint8Array, at: number, end: number): number {
  if (at >= end) return 0;
  if (json[at] !== Char.lowerE && json[at] !== Char.upperE) return 0;
  let next = at + 1;
  const isNegative = json[next] === Char.minus;
  if (isNegative || json[next] === Char.plus) next++;
  let exponent = 0;
  for (; next < end && isDigit(json[next]); next++)
    exponent = Math.min(EXPONENT_MAX / 2, exponent * 10 + json[next] - Char.zero);
  return isNegative ? -exponent : exponent;
}

interface Member {
  /** The decoded name is `bytes[start .. end)`. A view for each member would cost more than all the rest. */
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** Position of the value. */
  readonly value: number;
}

interface Members {
  readonly members: readonly Member[];
  /** The position after the object. */
  readonly behind: number;
}

/**
 * The first members in the order of their names. Of a repeated name, only the last one. Takes linear time for a fixed
 * `countMax`, so a large object costs an index little more than one pass.
 */
function readMembers(json: Uint8Array, at: number, countMax: number, ends: ValueEnds): Members {
  let members: Member[] = [];
  /** No name after this one is among the first. */
  let last: Member | undefined;
  let next = skipSpace(json, at + 1, json.length);
  while (json[next] !== Char.closeObject) {
    const member = memberAt(json, next);
    if (last === undefined || compareNames(member, last) <= 0) members.push(member);
    if (members.length > 2 * countMax) {
      members = firstMembers(members, countMax);
      last = members.at(countMax - 1);
    }
    next = skipComma(json, ends.ofMember(json, member.value));
  }
  return { members: firstMembers(members, countMax), behind: next + 1 };
}

/**
 * Names with escape sequences, each at the position of its member in the JSON text. All writers share it, because it is used only
 * during one call. An array for each name would take most of the time for an object with 100,000 of them.
 */
let decodedNames = EMPTY_BYTES;

function memberAt(json: Uint8Array, at: number): Member {
  const end = skipPlain(json, at + 1, json.length);
  if (json[end] === Char.quote)
    return { bytes: json, start: at + 1, end, value: skipColon(json, end + 1, json.length) };
  const nameEnd = skipString(json, at, json.length);
  if (decodedNames.length < json.length)
    decodedNames = new Uint8Array(2 ** Math.ceil(Math.log2(json.length)));
  const decodedEnd = unescapeInto(decodedNames, at, json, at + 1, nameEnd - 1);
  return { bytes: decodedNames, start: at, end: decodedEnd, value: skipColon(json, nameEnd, json.length) };
}

function firstMembers(members: Member[], countMax: number): Member[] {
  // The sort is stable, so the last of equal names stays last.
  members.sort(compareNames);
  const first: Member[] = [];
  for (let i = 0; i < members.length && first.length < countMax; i++) {
    if (i + 1 === members.length || compareNames(members[i], members[i + 1]) !== 0) first.push(members[i]);
  }
  return first;
}

function compareNames(a: Member, b: Member): number {
  let i = a.start;
  let j = b.start;
  for (; i < a.end && j < b.end; i++, j++) if (a.bytes[i] !== b.bytes[j]) return a.bytes[i] - b.bytes[j];
  return a.end - i - (b.end - j);
}
