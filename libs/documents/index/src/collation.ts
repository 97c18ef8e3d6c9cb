import { concatBytes, keyText, utf8 } from '@holdfast/io';
import { Char, isDigit } from '@holdfast/json';
import { parseInstant, TIME_CHARS_MAX } from './instant.ts';

/**
 * How values are ordered, and which of them are equal (ADR 0141). `binary` is the order of JSON values, in which strings compare by
 * their UTF-8 bytes. `time` orders dates and times by their instants, and any other value counts as NULL.
 */
export type Collation = (typeof COLLATIONS)[number];

export const COLLATIONS = ['binary', 'time'] as const;

const DATE_CHARS = 10;
const CYCLE_DAYS = 146_097;
const DAY_MS = 86_400_000;
/** The days since 1970 of the first and the last date with four digits for the year. */
const [FIRST_DAY, LAST_DAY] = [-719_528, 2_932_896];
const TEMPLATE = utf8('0000-00-00T00:00:00.000Z');
/** Added to each digit of the nanoseconds. No text has such a byte after a `Z`, so no other string has the same bytes. */
const CONTINUATION_BYTE = 0x80;
const LONG_TEMPLATE = Uint8Array.of(...TEMPLATE, ...Array<number>(6).fill(CONTINUATION_BYTE));
const UTC_OFFSET = utf8('+00:00');

/**
 * The bytes by which the collation `time` orders the string `text[from .. end)`. Indexes store them, so they must never change.
 *
 * @returns undefined if the string is no time
 */
export function toTimeKey(text: Uint8Array, from: number, end: number): Uint8Array | undefined {
  if (end - from < DATE_CHARS || end - from > TIME_CHARS_MAX) return undefined;
  return copyUtcTime(text, from, end) ?? computeKey(keyText(text.subarray(from, end)));
}

/** As {@link toTimeKey}, for any text. Undefined if it is no time. */
export function computeKey(text: string): Uint8Array | undefined {
  const instant = parseInstant(text);
  if (instant === undefined) return undefined;
  const { ms, ns } = instant;
  const day = Math.floor(ms / DAY_MS);
  const rest = ms - day * DAY_MS;
  const key = (ns === 0 ? TEMPLATE : LONG_TEMPLATE).slice();
  const isExtended = day < FIRST_DAY || day > LAST_DAY;
  if (!isExtended) writeDay(key, 0, day);
  writeDigits(key, 13, Math.floor(rest / 3_600_000));
  writeDigits(key, 16, Math.floor(rest / 60_000) % 60);
  writeDigits(key, 19, Math.floor(rest / 1000) % 60);
  writeDigits(key, 23, rest % 1000);
  writeDigits(key, key.length, ns);
  return isExtended ? concatBytes([toExtendedDay(day), key.subarray(DATE_CHARS)]) : key;
}

/** A day before the year 0 or after 9999: a character that sorts before or after all digits, and a count of fixed length. */
function toExtendedDay(day: number): Uint8Array {
  return utf8(`${day < 0 ? '/' : ':'}${day + 500_000_000}`);
}

/**
 * The shortcut of {@link computeKey} for a date, and for a time with seconds that ends in `Z` or `+00:00`. Their digits stay as they
 * are. Undefined for all other texts, and for 29 February and the 31st of a month, which may not exist.
 */
function copyUtcTime(text: Uint8Array, from: number, end: number): Uint8Array | undefined {
  const isDate = end - from === DATE_CHARS;
  const hasOffset = !isDate && UTC_OFFSET.every((byte, i) => text[end - UTC_OFFSET.length + i] === byte);
  const length = end - from - (isDate ? 0 : hasOffset ? UTC_OFFSET.length : 1);
  const hasSeconds = length === 19 || (length > 20 && length <= 29);
  if (!isDate && !(hasSeconds && (hasOffset || text[end - 1] === TEMPLATE[23]))) return undefined;
  let hasNanoseconds = false;
  for (let at = 0; at < length; at++) {
    const byte = text[from + at];
    if (at >= 23 || TEMPLATE[at] === Char.zero ? !isDigit(byte) : byte !== TEMPLATE[at]) return undefined;
    hasNanoseconds ||= at >= 23 && byte !== Char.zero;
  }
  const key = (hasNanoseconds ? LONG_TEMPLATE : TEMPLATE).slice();
  for (let at = 0; at < length; at++) {
    if (at < 23) key[at] = text[from + at];
    else if (hasNanoseconds) key[at + 1] += text[from + at] - Char.zero;
  }
  const isIn = (at: number, least: number, most: number): boolean => {
    const number = 10 * (key[at] - Char.zero) + key[at + 1] - Char.zero;
    return number >= least && number <= most;
  };
  return isIn(5, 1, 12) &&
    isIn(8, 1, isIn(5, 2, 2) ? 28 : 30) &&
    isIn(11, 0, 23) &&
    isIn(14, 0, 59) &&
    isIn(17, 0, 59)
    ? key
    : undefined;
}

/** Adds the digits of a number to the zeros before `end`. */
function writeDigits(bytes: Uint8Array, end: number, number: number): void {
  for (let at = end - 1, rest = number; rest > 0; at--, rest = Math.floor(rest / 10)) bytes[at] += rest % 10;
}

/**
 * Writes the date of a day since 1970, in the years 0 to 9999.
 * The arithmetic is `civil_from_days` of Hinnant, "chrono-Compatible Low-Level Date Algorithms".
 */
function writeDay(bytes: Uint8Array, at: number, day: number): void {
  // Years begin in March here, so that a leap day is their last one. The count begins one cycle of 400 years before the year 0.
  const days = day + 719_468 + CYCLE_DAYS;
  const ofCycle = days % CYCLE_DAYS;
  const year = Math.floor(
    (ofCycle - Math.floor(ofCycle / 1460) + Math.floor(ofCycle / 36_524) - Math.floor(ofCycle / 146_096)) /
      365,
  );
  const ofYear = ofCycle - (365 * year + Math.floor(year / 4) - Math.floor(year / 100));
  const month = Math.floor((5 * ofYear + 2) / 153);
  for (let i = 0; i < DATE_CHARS; i++) bytes[at + i] = TEMPLATE[i];
  writeDigits(bytes, at + 4, 400 * (Math.floor(days / CYCLE_DAYS) - 1) + year + Number(month >= 10));
  writeDigits(bytes, at + 7, ((month + 2) % 12) + 1);
  writeDigits(bytes, at + 10, ofYear - Math.floor((153 * month + 2) / 5) + 1);
}
