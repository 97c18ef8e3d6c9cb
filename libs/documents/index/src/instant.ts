/** A point in time. */
export interface Instant {
  /** Whole milliseconds since 1970. */
  readonly ms: number;
  /** The rest, from 0 to 999,999 nanoseconds. */
  readonly ns: number;
}

/** Offsets are less than this, as in RFC 3339. */
const OFFSET_MS_MAX = 24 * 3_600_000;

/** With any offset, such a year is well within the range of a `Date`. */
const LAST_YEAR = 200_000;

/** Longest string that is read as a date or a time, in characters. */
export const TIME_CHARS_MAX = 96;
const TIME =
  /^(\d{4}|[+-]\d{6})-(\d\d)-(\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(?:([Zz]|UTC)|([+-])(\d\d)(?::?([0-5]\d)(?::([0-5]\d))?)?)?(?:\[!?([\w/+:-]+)\])?)?(?:\[!?u-ca=[a-z\d-]+\])?$/;

/**
 * Parses a date or a time of RFC 3339, and the variants that PostgreSQL, Python, Java and Ruby print: a space for the `T`, no
 * seconds, offsets such as `+02` and `+0200`, and a zone and a calendar in brackets at the end (RFC 9557). A year can
 * have a sign and six digits, as in ECMAScript. A date is its midnight, a time without a zone is in UTC, and a leap second is the first second of the next minute.
 *
 * Indexes store the results, so they must never change (ADR 0141). That rules out `Date.parse`, which differs between runtimes.
 *
 * @returns undefined for any other text
 */
export function parseInstant(text: string): Instant | undefined {
  const found = text.length > TIME_CHARS_MAX ? null : (TIME.exec(text) as (string | undefined)[] | null);
  if (found === null) return undefined;
  const part = (group: number): number => Number(found[group] ?? 0);
  const [month, hour, minute, second] = [part(2) - 1, part(4), part(5), part(6)];
  const date = new Date(0);
  const dayMs = date.setUTCFullYear(part(1), month, part(3));
  if (
    Math.abs(part(1)) > LAST_YEAR ||
    date.getUTCMonth() !== month ||
    hour > 23 ||
    minute > 59 ||
    second > 60
  )
    return undefined;
  const offset = 1000 * (3600 * part(10) + 60 * part(11) + part(12));
  const hasZone = (found[8] ?? found[9]) !== undefined;
  // The rules of a named zone are not the same in all runtimes.
  if (offset >= OFFSET_MS_MAX || (!hasZone && found[13] !== undefined)) return undefined;
  const offsetMs = found[9] === '-' ? 0 - offset : offset;
  const fraction = (found[7] ?? '').padEnd(9, '0');
  return {
    ms: dayMs + 1000 * (3600 * hour + 60 * minute + second) + Number(fraction.slice(0, 3)) - offsetMs,
    ns: Number(fraction.slice(3, 9)),
  };
}
