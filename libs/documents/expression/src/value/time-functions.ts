import { type Instant, parseInstant } from '@holdfast/index';
import { assert, findTimeZoneProblem, findZoneFormat } from '@holdfast/io';
import { add, multiply, negate, numericText, parseNumeric, toInteger, toResult } from './decimal.ts';
import type { FunctionTable } from './scalar-function.ts';
import { TIME_STEPS } from './steps.ts';
import { isNumeric, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

/** The largest time of a JavaScript Date. */
const TIME_MS_MAX = 8.64e15;

const DAY_MS = 86_400_000;
/** Calendar functions look up to a year around a time, so they end before the range of a Date does. */
const CALENDAR_END_MS = TIME_MS_MAX - 1000 * DAY_MS;
const NS_PER_MS = 1_000_000;

/** Steps to look up the offset of a zone, and to prepare a zone for that. */
const OFFSET_STEPS = 500;
const ZONE_STEPS = 50_000;

/** Undefined unless the value is the text of a date or a time. */
export function toInstant(value: Value): Instant | undefined {
  return typeof value === 'string' ? parseInstant(value) : undefined;
}

/** Milliseconds since 1970; null unless the value is the text of a date or a time. */
function parseTime(text: Value): number | null {
  return toInstant(text)?.ms ?? null;
}

/** The format of `_expires_at`; null unless the value is a number of milliseconds since 1970. */
function formatTime(ms: Value): string | null {
  return typeof ms === 'number' && Math.abs(ms) <= TIME_MS_MAX ? new Date(ms).toISOString() : null;
}

function checkZone(name: Value, budget: WorkBudget, allowsOffset = true): string | undefined {
  budget.charge(ZONE_STEPS);
  return findTimeZoneProblem(name, { allowsOffset });
}

/** What the clocks of a zone are ahead of UTC at a time, in milliseconds. @param zone undefined: UTC */
function findOffset(zone: Value, ms: number, budget: WorkBudget): number {
  if (typeof zone !== 'string') return 0;
  budget.charge(OFFSET_STEPS);
  const format = findZoneFormat(zone);
  assert(format !== undefined, 'a zone is a constant, which has been checked');
  const [, sign = '+', hours = '0', minutes = '0', seconds = '0'] =
    /GMT([+-])(\d\d):(\d\d)(?::(\d\d))?$/.exec(format.format(ms)) ?? [];
  return (sign === '-' ? -1000 : 1000) * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
}

function readTime(time: Value, budget: WorkBudget): number | undefined {
  budget.charge(2 * TIME_STEPS);
  const ms = typeof time === 'number' ? time : parseTime(time);
  return ms !== null && Math.abs(ms) < CALENDAR_END_MS ? ms : undefined;
}

const floorTo = (ms: number, unitMs: number): number => Math.floor(ms / unitMs) * unitMs;

function startOfMonths(ms: number, months: number): number {
  const date = new Date(floorTo(ms, DAY_MS));
  return date.setUTCMonth(floorTo(date.getUTCMonth(), months), 1);
}

/** The beginning of the unit that contains a time, in UTC. Weeks begin on Monday (ISO 8601), and 1 January 1970 was a Thursday. */
const UNITS: ReadonlyMap<string, (ms: number) => number> = new Map([
  ['second', (ms) => floorTo(ms, 1000)],
  ['minute', (ms) => floorTo(ms, 60_000)],
  ['hour', (ms) => floorTo(ms, 3_600_000)],
  ['day', (ms) => floorTo(ms, DAY_MS)],
  ['week', (ms) => floorTo(ms + 3 * DAY_MS, 7 * DAY_MS) - 3 * DAY_MS],
  ['month', (ms) => startOfMonths(ms, 1)],
  ['quarter', (ms) => startOfMonths(ms, 3)],
  ['year', (ms) => startOfMonths(ms, 12)],
]);
export const TRUNCATION_UNITS: readonly string[] = [...UNITS.keys()];
/** The two occurrences of an hour that clocks repeat are different hours, but belong to the same day. */
const CLOCK_UNITS: ReadonlySet<string> = new Set(['second', 'minute', 'hour']);

const toUnit = (unit: Value): string =>
  typeof unit === 'string' && unit.length < 10 ? unit.toLowerCase() : '';

/** The first second from `startMs` on at which a zone has the offset that it has at `ms`. Some clocks change within an hour. */
function findOffsetStart(
  zone: Value,
  startMs: number,
  ms: number,
  offset: number,
  budget: WorkBudget,
): number {
  if (findOffset(zone, startMs, budget) === offset) return startMs;
  let [before, after] = [startMs, floorTo(ms, 1000)];
  while (after - before > 1000) {
    const middle = floorTo((before + after) / 2, 1000);
    if (findOffset(zone, middle, budget) === offset) after = middle;
    else before = middle;
  }
  return after;
}

function truncate([name, time, zone]: readonly Value[], budget: WorkBudget): Value {
  const ms = readTime(time, budget);
  const unit = toUnit(name);
  const findStart = UNITS.get(unit);
  if (ms === undefined || findStart === undefined) return null;
  const offset = findOffset(zone, ms, budget);
  const local = findStart(ms + offset);
  if (CLOCK_UNITS.has(unit)) return formatInstant(findOffsetStart(zone, local - offset, ms, offset, budget));
  // A day begins at its first midnight, which is in the earlier offset. If clocks skip midnight, it begins at that change.
  const before = findOffset(zone, local - DAY_MS, budget);
  const actual = findOffset(zone, local - before, budget);
  const hasChanged = actual !== before && findOffset(zone, local - actual, budget) === actual;
  return formatInstant(local - (hasChanged ? actual : before));
}

/** The format of {@link formatTime}, with three or six more decimals if the instant has them.  */
function formatInstant(ms: number, ns = 0): string | null {
  const text = formatTime(ms);
  return text === null || ns === 0
    ? text
    : `${text.slice(0, -1)}${String(ns).padStart(6, '0').replace(/000$/, '')}Z`;
}

/** A duration is a number of milliseconds. It is rounded to nanoseconds. */
function addDuration([time, duration]: readonly Value[], budget: WorkBudget): Value {
  budget.charge(2 * TIME_STEPS);
  const instant = toInstant(time);
  if (instant === undefined || !isNumeric(duration)) return null;
  const ms = toInteger(duration, 'floor');
  const fraction = add(duration, negate(ms));
  if (typeof ms !== 'number' || fraction === undefined) return null;
  const ns = instant.ns + Math.round(Number(numericText(fraction)) * NS_PER_MS);
  return formatInstant(instant.ms + ms + Math.floor(ns / NS_PER_MS), ns % NS_PER_MS);
}

/** The same day of a later or earlier month in UTC, or the last day of a month that is too short. */
function addMonths([time, months]: readonly Value[], budget: WorkBudget): Value {
  budget.charge(3 * TIME_STEPS);
  const instant = toInstant(time);
  if (instant === undefined || typeof months !== 'number' || !Number.isInteger(months)) return null;
  const date = new Date(instant.ms);
  const day = date.getUTCDate();
  // Day 0 is the last one of the month before.
  date.setUTCMonth(date.getUTCMonth() + months + 1, 0);
  return formatInstant(date.setUTCDate(Math.min(day, date.getUTCDate())), instant.ns);
}

/** PostgreSQL reads an offset after `AT TIME ZONE` with the opposite sign. */
function checkZoneName(name: Value, budget: WorkBudget): string | undefined {
  return checkZone(name, budget, false);
}

/** What the clocks of a zone show at an instant. The text has no offset, so other functions read it as if it were in UTC. */
function toLocalTime([time, zone]: readonly Value[], budget: WorkBudget): Value {
  const ms = readTime(time, budget);
  if (ms === undefined) return null;
  return formatInstant(ms + findOffset(zone, ms, budget), toInstant(time)?.ns)?.slice(0, -1) ?? null;
}

/** As in PostgreSQL (appendix B.2 of its manual), a repeated time has the offset after the change, and a skipped one that before it. */
function fromLocalTime([time, zone]: readonly Value[], budget: WorkBudget): Value {
  const local = readTime(time, budget);
  if (local === undefined) return null;
  const after = findOffset(zone, local + DAY_MS, budget);
  const isAfter = findOffset(zone, local - after, budget) === after;
  return formatInstant(
    local - (isAfter ? after : findOffset(zone, local - DAY_MS, budget)),
    toInstant(time)?.ns,
  );
}

/** The Thursday of a week decides its year (ISO 8601). */
const toThursday = (date: Date): Date => new Date(floorTo(date.getTime() + 3 * DAY_MS, 7 * DAY_MS));
const toDayOfYear = (date: Date): number =>
  Math.floor((date.getTime() - startOfMonths(date.getTime(), 12)) / DAY_MS) + 1;

/** The fields of `EXTRACT` that are whole numbers, in UTC. */
const PARTS: ReadonlyMap<string, (date: Date) => number> = new Map([
  ['minute', (date) => date.getUTCMinutes()],
  ['hour', (date) => date.getUTCHours()],
  ['day', (date) => date.getUTCDate()],
  ['dow', (date) => date.getUTCDay()],
  ['isodow', (date) => date.getUTCDay() || 7],
  ['doy', toDayOfYear],
  ['week', (date) => Math.ceil(toDayOfYear(toThursday(date)) / 7)],
  ['month', (date) => date.getUTCMonth() + 1],
  ['quarter', (date) => Math.floor(date.getUTCMonth() / 3) + 1],
  ['year', (date) => date.getUTCFullYear()],
  ['isoyear', (date) => toThursday(date).getUTCFullYear()],
]);
const TIME_PARTS: readonly string[] = ['epoch', 'second', ...PARTS.keys()];

function extractPart([name, time]: readonly Value[], budget: WorkBudget): Value {
  budget.charge(2 * TIME_STEPS);
  const part = toUnit(name);
  // An interval is a number of milliseconds too.
  if (part === 'epoch' && isNumeric(time))
    return toResult(multiply(time, parseNumeric('0.001')), false) ?? null;
  const ms = readTime(time, budget);
  if (ms === undefined) return null;
  if (part !== 'epoch' && part !== 'second') return PARTS.get(part)?.(new Date(ms)) ?? null;
  const sinceMs = part === 'epoch' ? ms : ms - floorTo(ms, 60_000);
  const exact = add(parseNumeric(`${sinceMs}e-3`), parseNumeric(`${toInstant(time)?.ns ?? 0}e-9`));
  return toResult(exact, false) ?? null;
}

function subtractTimes(times: readonly Value[], budget: WorkBudget): Value {
  budget.charge(3 * TIME_STEPS);
  const [end, start] = times.map(toInstant);
  if (end === undefined || start === undefined) return null;
  return (
    toResult(add(parseNumeric(String(end.ms - start.ms)), parseNumeric(`${end.ns - start.ns}e-6`)), false) ??
    null
  );
}

export const TIME_FUNCTIONS: FunctionTable = {
  TIMESTAMPTZ: {
    usage: 'text::timestamptz',
    operands: [1, 1],
    isOperator: true,
    call: ([text], budget) => {
      budget.charge(2 * TIME_STEPS);
      const instant = toInstant(text);

      return instant === undefined ? null : formatInstant(instant.ms, instant.ns);
    },
  },
  TIME_ADD: { usage: 'time + interval', operands: [2, 2], isOperator: true, call: addDuration },
  TIME_ADD_MONTHS: { usage: 'time + months', operands: [2, 2], isOperator: true, call: addMonths },
  LOCAL_TIME: {
    usage: 'time AT TIME ZONE zone',
    operands: [2, 2],
    isOperator: true,
    runtimeDependentFrom: 2,
    constants: { 1: checkZoneName },
    call: toLocalTime,
  },
  FROM_LOCAL_TIME: {
    usage: 'local time AT TIME ZONE zone',
    operands: [2, 2],
    isOperator: true,
    runtimeDependentFrom: 2,
    constants: { 1: checkZoneName },
    call: fromLocalTime,
  },
  DATE_PART: {
    usage: 'DATE_PART(field, time)',
    operands: [2, 2],
    constants: {
      0: (part) =>
        TIME_PARTS.includes(toUnit(part)) ? undefined : `the field is one of ${TIME_PARTS.join(', ')}`,
    },
    call: extractPart,
  },
  TIME_DIFFERENCE: { usage: 'time - time', operands: [2, 2], isOperator: true, call: subtractTimes },
  TIME: {
    usage: 'TIME(milliseconds since 1970)',
    operands: [1, 1],
    call: ([ms], budget) => {
      budget.charge(TIME_STEPS);
      return formatTime(ms);
    },
  },
  TIME_MS: {
    usage: 'TIME_MS(time such as 2026-12-18T09:30:00Z)',
    operands: [1, 1],
    call: ([text], budget) => {
      budget.charge(TIME_STEPS);
      return parseTime(text);
    },
  },
  DATE: {
    usage: 'DATE(time[, zone])',
    operands: [1, 2],
    runtimeDependentFrom: 2,
    constants: { 1: checkZone },
    call: ([time, zone], budget) => {
      const ms = readTime(time, budget);
      return ms === undefined
        ? null
        : (formatInstant(ms + findOffset(zone, ms, budget))?.split('T')[0] ?? null);
    },
  },
  DATE_TRUNC: {
    usage: 'DATE_TRUNC(unit, time[, zone])',
    operands: [2, 3],
    runtimeDependentFrom: 3,
    constants: {
      0: (unit) =>
        UNITS.has(toUnit(unit)) ? undefined : `the unit is one of '${TRUNCATION_UNITS.join("', '")}'`,
      2: checkZone,
    },
    call: truncate,
  },
};
