/** A point in time, as a text has written it. */
export interface Instant {
  /** Whole milliseconds since 1970. */
  readonly ms: number;
  /** The rest, from 0 to 999,999 nanoseconds. */
  readonly ns: number;
  /** What the text is ahead of UTC, in milliseconds; undefined when it has no zone. */
  readonly offsetMs: number | undefined;
  /** False for a date alone. */
  readonly hasClock: boolean;
}

/** Offsets are less than this, as in PostgreSQL. So is the difference between the text of a time and its instant. */
const OFFSET_MS_MAX = 16 * 3_600_000;

/** Longest string that is read as a date or a time, in characters. */
export const TIME_CHARS_MAX = 96;
const TIME =
  /^(\d{4})-(\d\d)-(\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(?:([Zz]|UTC)|([+-])(\d\d)(?::?([0-5]\d)(?::([0-5]\d))?)?)?(?:\[!?([\w/+:-]+)\])?)?(?:\[!?u-ca=[a-z\d-]+\])?$/;
/** The names of zones, by the areas of the IANA database. Other text in brackets makes a string more than a time. */
const ZONE_NAME =
  /^(?:(?:UTC?|GMT)?[+-]\d\d:\d\d|(?:Africa|America|Antarctica|Arctic|Asia|Atlantic|Australia|Brazil|Canada|Chile|Etc|Europe|Indian|Mexico|Pacific|US)\/[\w/+-]+)$/;
/** The other names of the IANA database 2025b, which it keeps for compatibility, and Java's `UT`. */
const ZONES_WITHOUT_AREA: ReadonlySet<string> = new Set(
  `CET CST6CDT Cuba EET EST EST5EDT Egypt Eire GB GB-Eire GMT GMT+0 GMT-0 GMT0 Greenwich HST Hongkong Iceland Iran Israel
  Jamaica Japan Kwajalein Libya MET MST MST7MDT NZ NZ-CHAT Navajo PRC PST8PDT Poland Portugal ROC ROK Singapore Turkey UCT UT
  UTC Universal W-SU WET Zulu`.split(/\s+/),
);
/** From one time of day to another. Programs that print a negative offset after a space also print seconds, but none of the offset. */
const TIME_SLOT = /^.{10}(?: \d\d:\d\d ?-\d\d:\d\d|.*-\d\d:\d\d:00)$/;

/**
 * Parses a date or a time of RFC 3339, and the variants that PostgreSQL, Python, Java and Ruby print: a space for the `T`, no
 * seconds, offsets such as `+02` and `+0200`, and a zone and a calendar in brackets at the end (RFC 9557). A date is its
 * midnight, a time without a zone is in UTC, and a leap second is the first second of the next minute.
 *
 * Indexes store the results, so they must never change (ADR 0137). That rules out `Date.parse`, which differs between runtimes.
 *
 * @returns undefined for any other text
 */
export function parseInstant(text: string): Instant | undefined {
  const found = text.length > TIME_CHARS_MAX ? null : (TIME.exec(text) as (string | undefined)[] | null);
  if (found === null || (found[9] === '-' && TIME_SLOT.test(text))) return undefined;
  if (found[13] !== undefined && !ZONE_NAME.test(found[13]) && !ZONES_WITHOUT_AREA.has(found[13]))
    return undefined;
  const part = (group: number): number => Number(found[group] ?? 0);
  const [month, hour, minute, second] = [part(2) - 1, part(4), part(5), part(6)];
  const date = new Date(0);
  const dayMs = date.setUTCFullYear(part(1), month, part(3));
  if (date.getUTCMonth() !== month || hour > 23 || minute > 59 || second > 60) return undefined;
  const offset = 1000 * (3600 * part(10) + 60 * part(11) + part(12));
  const hasZone = (found[8] ?? found[9]) !== undefined;
  // The rules of a named zone are not the same in all runtimes.
  if (offset >= OFFSET_MS_MAX || (!hasZone && found[13] !== undefined)) return undefined;
  const offsetMs = found[9] === '-' ? 0 - offset : offset;
  const fraction = (found[7] ?? '').padEnd(9, '0');
  return {
    ms: dayMs + 1000 * (3600 * hour + 60 * minute + second) + Number(fraction.slice(0, 3)) - offsetMs,
    ns: Number(fraction.slice(3, 9)),
    offsetMs: hasZone ? offsetMs : undefined,
    hasClock: found[4] !== undefined,
  };
}

/** Negative, zero or positive: `a` is before, at or after `b`. */
export function compareInstants(a: Instant, b: Instant): number {
  return a.ms - b.ms || a.ns - b.ns;
}
