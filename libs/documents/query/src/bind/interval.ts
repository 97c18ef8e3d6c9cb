import { add, multiply, negate, type Numeric, parseNumeric, type Value } from '@holdfast/expression';

const DAY_MS = 86_400_000;

/** Milliseconds by the names of units, as PostgreSQL accepts them (section 8.5.4 of its manual). A day has 24 hours. */
const UNITS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'us µs usec usecs microsecond microseconds': 0.001,
    'ms msec msecs millisecond milliseconds': 1,
    's sec secs second seconds': 1000,
    'm min mins minute minutes': 60_000,
    'h hr hrs hour hours': 3_600_000,
    'd day days': DAY_MS,
    'w week weeks': 7 * DAY_MS,
  }).flatMap(([names, ms]) => names.split(' ').map((name) => [name, String(ms)])),
);

/** They have no fixed length, but drivers write `0 years 0 mons` before a duration. */
const CALENDAR_UNIT = /^(?:y|years?|mons?|months?)$/;
const LONGEST_TEXT = 200;
const PART =
  /\s*([+-]?)(?:(\d+):([0-5]\d)(?::([0-5]\d(?:\.\d+)?))?(?=\s|$)|(\d+(?:\.\d+)?)\s*([a-zµ]+)(?:,(?= ))?)\s*/gy;
const ISO_DURATION = /^(-?)p(?:0y)?(?:0m)?((?:-?[\d.]+[wd])*)(?:t((?:-?[\d.]+[hms])+))?$/;

export const INTERVAL_RULE =
  "an interval is a fixed duration such as '90 minutes', '1 day 02:30:00' or 'P7D'; months and years have no fixed length";

/** The milliseconds of a fixed duration; undefined for any other value. Each part has its own sign, as in PostgreSQL. */
export function parseInterval(value: Value): Numeric | undefined {
  if (typeof value !== 'string' || value.length > LONGEST_TEXT) return undefined;
  const iso = ISO_DURATION.exec(value.toLowerCase());
  // A number before a time of day is that of the days.
  const text = iso?.slice(2).join('') ?? value.toLowerCase().replace(/^0$|^-?\d+(?= \d+:)/, '$& days');
  let total: Numeric | undefined = 0;
  let end = 0;
  for (const found of text.matchAll(PART)) {
    const [whole, sign, hours = '0', minutes = '0', seconds = '0', count = '0', unit = 's'] = found;
    for (const [digits, name] of [
      [hours, 'h'],
      [minutes, 'm'],
      [seconds, 's'],
      [count, unit],
    ]) {
      const unitMs = UNITS.get(name) ?? (digits === '0' && CALENDAR_UNIT.test(name) ? '0' : undefined);
      const ms = unitMs === undefined ? undefined : multiply(parseNumeric(digits), parseNumeric(unitMs));
      if (ms === undefined || total === undefined) return undefined;
      total = add(total, sign === '-' ? negate(ms) : ms);
    }
    end += whole.length;
  }
  if (end === 0 || end < text.length || total === undefined) return undefined;
  return iso?.[1] === '-' ? negate(total) : total;
}
