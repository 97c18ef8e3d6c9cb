import { decodeUtf8, keyText } from '@holdfast/io';

// The scanner validates JSON (RFC 8259) and finds the ends of values. Nothing is decoded, so reading two fields of a document
// costs little more than one pass over its bytes.
//
// Each function takes the position of the first byte of its value and the end of the document, which can be a part of a
// larger buffer. It returns the position after the value. A negative result is a failure: `TOO_DEEP`, or the complement
// (`~`) of the position of the first unexpected byte.

/** Greatest nesting of objects and arrays in a value. A write of a deeper value is rejected. */
export const JSON_DEPTH_MAX = 256;

/**
 * Most digits in the exponent of a number (RFC 8259, section 6, allows a limit).
 *
 * Longer ones could not be compared exactly.
 */
const JSON_EXPONENT_DIGITS_MAX = 14;

const LONG_EXPONENT = new RegExp(String.raw`[eE][+-]?\d{${JSON_EXPONENT_DIGITS_MAX + 1}}$`);

const TOO_DEEP = -(2 ** 30);

/** Why the bytes cannot be stored as JSON; undefined when they can. Long numbers and repeated members are allowed. */
export function findJsonProblem(bytes: Uint8Array): string | undefined {
  return decodeUtf8(bytes) === undefined ? 'it is not UTF-8' : findSyntaxProblem(bytes);
}

/** {@link findJsonProblem} for bytes that are known to be UTF-8. */
export function findSyntaxProblem(bytes: Uint8Array): string | undefined {
  const { length } = bytes;
  const behind = skipValue(bytes, skipSpace(bytes, 0, length), length, 0);
  if (behind === TOO_DEEP) return `it is nested deeper than ${JSON_DEPTH_MAX} levels`;
  const at = behind < 0 ? ~behind : skipSpace(bytes, behind, length);
  if (
    at < length &&
    LONG_EXPONENT.test(keyText(bytes.subarray(0, at + 1).subarray(-JSON_EXPONENT_DIGITS_MAX - 3)))
  )
    return `the exponent at byte ${at} has more than ${JSON_EXPONENT_DIGITS_MAX} digits`;
  if (at < length) return `byte ${at} is unexpected`;
  return behind < 0 ? 'it ends too early' : undefined;
}

export const Char = {
  quote: 0x22,
  plus: 0x2b,
  comma: 0x2c,
  minus: 0x2d,
  dot: 0x2e,
  zero: 0x30,
  nine: 0x39,
  colon: 0x3a,
  upperE: 0x45,
  openArray: 0x5b,
  backslash: 0x5c,
  closeArray: 0x5d,
  lowerE: 0x65,
  lowerF: 0x66,
  lowerN: 0x6e,
  lowerT: 0x74,
  lowerU: 0x75,
  openObject: 0x7b,
  closeObject: 0x7d,
} as const;

const SPACE = 0x20;
/** 1 for bytes that end the plain part of a string: the quote, the backslash, control characters. */
const STRING_STOPS = new Uint8Array(256).fill(1, 0, SPACE);
STRING_STOPS[Char.quote] = 1;
STRING_STOPS[Char.backslash] = 1;
/** 1 for bytes that can follow a backslash, except `u`. */
const ESCAPES = new Uint8Array(256);
for (const char of '"\\/bfnrt') ESCAPES[char.charCodeAt(0)] = 1;

/** The position of the next byte that is not white space, or the end. */
export function skipSpace(bytes: Uint8Array, at: number, end: number): number {
  let next = at;
  while (next < end && isSpace(bytes[next])) next++;
  return next;
}

function isSpace(byte: number): boolean {
  return byte <= SPACE && (byte === SPACE || byte === 0x0a || byte === 0x0d || byte === 0x09);
}

/** The position after the string characters from `at` on that need no decoding. */
export function skipPlain(bytes: Uint8Array, at: number, end: number): number {
  let next = at;
  while (next < end && STRING_STOPS[bytes[next]] === 0) next++;
  return next;
}

const ONES = 0x01010101;
const SPACES = ONES * SPACE;
const QUOTES = ONES * Char.quote;
const BACKSLASHES = ONES * Char.backslash;
export const HIGH_BITS = ONES * 0x80;

/**
 * The same as {@link skipPlain}, four bytes at a time ("Hacker's Delight", 6-1): twice as fast in long strings.
 *
 * @param words the same memory as `bytes`
 */
export function skipPlainWords(words: Int32Array, bytes: Uint8Array, at: number, end: number): number {
  const aligned = Math.min(end, (at + 3) & ~3);
  const next = skipPlain(bytes, at, aligned);
  if (next < aligned) return next;
  let word = aligned >> 2;
  for (const last = end >> 2; word < last; word++) {
    const four = words[word];
    const quotes = four ^ QUOTES;
    const backslashes = four ^ BACKSLASHES;
    const stops =
      ((four - SPACES) & ~four) | ((quotes - ONES) & ~quotes) | ((backslashes - ONES) & ~backslashes);
    if ((stops & HIGH_BITS) !== 0) break;
  }
  return skipPlain(bytes, Math.max(aligned, word << 2), end);
}

const NO_WORDS = new Int32Array(0);
/** For shorter memory, creating the view costs more than it saves. */
const WORDS_BYTES_MIN = 2048;

/** The view for {@link skipPlainWords}. It is empty if the bytes are short or not aligned. */
export function toWords({ buffer, byteOffset, length }: Uint8Array): Int32Array {
  if (length < WORDS_BYTES_MIN || byteOffset % 4 !== 0) return NO_WORDS;
  return new Int32Array(buffer, byteOffset, length >> 2);
}

/** Continues {@link skipPlain} after at least three plain bytes, which it can read again to align its words. */
function skipLongPlain(bytes: Uint8Array, at: number, end: number): number {
  const start = at - ((bytes.byteOffset + at) & 3);
  const rest = bytes.subarray(start, end);
  const words = new Int32Array(rest.buffer, rest.byteOffset, rest.length >> 2);
  return start + skipPlainWords(words, rest, 0, rest.length);
}

/** @param at position of the opening quote */
export function skipString(bytes: Uint8Array, at: number, end: number): number {
  const next = skipCharacters(bytes, at + 1, end);
  return next < 0 ? next : next < end ? next + 1 : ~next;
}

/** Skips the content of a string up to its closing quote or to `end`. An escape sequence that crosses `end` is skipped whole. */
export function skipCharacters(bytes: Uint8Array, at: number, end: number): number {
  let next = at;
  for (;;) {
    const shortEnd = Math.min(end, next + WORDS_BYTES_MIN);
    next = skipPlain(bytes, next, shortEnd);
    if (next >= end) return next;
    if (next === shortEnd) next = skipLongPlain(bytes, next, end);
    if (next >= end) return next;
    const stop = bytes[next];
    if (stop === Char.quote) return next;
    // A control character.
    if (stop !== Char.backslash) return ~next;
    const escaped = bytes[next + 1];
    if (ESCAPES[escaped] === 1) {
      next += 2;
    } else {
      if (escaped !== Char.lowerU) return ~(next + 1);
      for (let digit = next + 2; digit < next + 6; digit++) if (!(hexDigit(bytes[digit]) >= 0)) return ~digit;
      next += 6;
    }
  }
}

/** The value of a hexadecimal digit; negative for other bytes. */
export function hexDigit(byte: number): number {
  if (byte >= Char.zero && byte <= Char.nine) return byte - Char.zero;
  const letter = byte | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}

export function isDigit(byte: number): boolean {
  return byte >= Char.zero && byte <= Char.nine;
}

function skipNumber(bytes: Uint8Array, at: number, end: number): number {
  const first = bytes[at] === Char.minus ? at + 1 : at;
  let next = skipDigits(bytes, first, end);
  if (next === first) return ~next;
  if (bytes[first] === Char.zero && next > first + 1) return ~(first + 1);
  if (next < end && bytes[next] === Char.dot) {
    const fraction = next + 1;
    next = skipDigits(bytes, fraction, end);
    if (next === fraction) return ~next;
  }
  if (next < end && (bytes[next] | 0x20) === Char.lowerE) {
    const sign = bytes[next + 1];
    const exponent = sign === Char.plus || sign === Char.minus ? next + 2 : next + 1;
    next = skipDigits(bytes, exponent, end);
    if (next === exponent) return ~next;
    if (next - exponent > JSON_EXPONENT_DIGITS_MAX) return ~(exponent + JSON_EXPONENT_DIGITS_MAX);
  }
  return next;
}

function skipDigits(bytes: Uint8Array, at: number, end: number): number {
  let next = at;
  while (next < end && isDigit(bytes[next])) next++;
  return next;
}

const WORDS = new Map(
  ['true', 'false', 'null'].map((word) => [
    word.charCodeAt(0),
    Array.from(word, (char) => char.charCodeAt(0)),
  ]),
);

function skipWord(bytes: Uint8Array, at: number, end: number): number {
  const word = WORDS.get(bytes[at]);
  if (word === undefined) return ~at;
  for (let i = 1; i < word.length; i++) if (at + i >= end || bytes[at + i] !== word[i]) return ~(at + i);
  return at + word.length;
}

/** @param depth number of objects and arrays around the value */
export function skipValue(bytes: Uint8Array, at: number, end: number, depth: number): number {
  if (at >= end) return ~at;
  switch (bytes[at]) {
    case Char.quote:
      return skipString(bytes, at, end);
    case Char.openObject:
      return skipMembers(bytes, at, end, depth);
    case Char.openArray:
      return skipItems(bytes, at, end, depth);
    case Char.lowerT:
    case Char.lowerF:
    case Char.lowerN:
      return skipWord(bytes, at, end);
    default:
      return skipNumber(bytes, at, end);
  }
}

function skipMembers(bytes: Uint8Array, at: number, end: number, depth: number): number {
  if (depth >= JSON_DEPTH_MAX) return TOO_DEEP;
  let next = skipSpace(bytes, at + 1, end);
  if (next < end && bytes[next] === Char.closeObject) return next + 1;
  for (;;) {
    if (next >= end || bytes[next] !== Char.quote) return ~next;
    next = skipString(bytes, next, end);
    if (next < 0) return next;
    next = skipColon(bytes, next, end);
    if (next < 0) return next;
    next = skipValue(bytes, next, end, depth + 1);
    if (next < 0) return next;
    next = skipSpace(bytes, next, end);
    if (next >= end) return ~next;
    if (bytes[next] === Char.closeObject) return next + 1;
    if (bytes[next] !== Char.comma) return ~next;
    next = skipSpace(bytes, next + 1, end);
  }
}

/** @param at position after a name @returns the position of its value */
export function skipColon(bytes: Uint8Array, at: number, end: number): number {
  const colon = skipSpace(bytes, at, end);
  return colon < end && bytes[colon] === Char.colon ? skipSpace(bytes, colon + 1, end) : ~colon;
}

function skipItems(bytes: Uint8Array, at: number, end: number, depth: number): number {
  if (depth >= JSON_DEPTH_MAX) return TOO_DEEP;
  let next = skipSpace(bytes, at + 1, end);
  if (next < end && bytes[next] === Char.closeArray) return next + 1;
  for (;;) {
    next = skipValue(bytes, next, end, depth + 1);
    if (next < 0) return next;
    next = skipSpace(bytes, next, end);
    if (next >= end) return ~next;
    if (bytes[next] === Char.closeArray) return next + 1;
    if (bytes[next] !== Char.comma) return ~next;
    next = skipSpace(bytes, next + 1, end);
  }
}
