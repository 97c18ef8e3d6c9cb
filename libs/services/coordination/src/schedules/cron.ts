/**
 * The occurrences of a cron expression in a time zone. cron-parser finds the local times, as if they were UTC, and this file maps them
 * to instants. The library's own handling of time zones (5.10.7) loses or repeats occurrences when clocks change: `cron.spec.ts` has
 * the cases.
 */
import { asError, findZoneFormat } from '@holdfast/io';
import { badRequest } from '@holdfast/wire';
import { type CronExpression, CronExpressionParser } from 'cron-parser';
import { CRON_CHARS_MAX, DELAY_MS_MAX } from '../limits.ts';
import { normalizeFields } from './cron-fields.ts';

const DAY_MS = 24 * 60 * 60 * 1000;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS };
const MACROS = ['@yearly', '@annually', '@monthly', '@weekly', '@daily', '@hourly'];

/**
 * When clocks change, an expression that names hours keeps to the local time: a repeated time occurs once, at its first instant, and
 * all skipped times together occur once, at the change. One that matches every hour keeps to the elapsed time.
 */
export class Cron {
  readonly #expression: CronExpression;
  readonly #format: Intl.DateTimeFormat;
  readonly #namesHours: boolean;

  /** @param timeZone any that the runtime knows, because 0.1.0 has stored abbreviations too. @throws HoldfastError `HF_BAD_REQUEST` */
  constructor(text: string, timeZone: string) {
    this.#expression = parse(text);
    this.#format = findFormat(timeZone);
    this.#namesHours = new Set(this.#expression.fields.hour.values).size < 24;
  }

  /**
   * The first occurrence after a time, in milliseconds since 1970. The occurrences do not depend on where a search begins.
   *
   * @throws HoldfastError `HF_BAD_REQUEST` if there is none
   */
  next(afterMs: number): number {
    // Invariant: nothing occurs after `afterMs` and before `fromMs`. No zone changes its clocks twice within a day.
    for (let fromMs = 1000 * Math.floor(afterMs / 1000) + 1000; ;) {
      const offsetMs = this.#offsetMs(fromMs);
      const lastChangeMs = this.#namesHours ? this.#findChange(fromMs - DAY_MS, fromMs) : undefined;
      let firstLocalMs = fromMs + offsetMs;
      if (lastChangeMs !== undefined) {
        const leftLocalMs = lastChangeMs + this.#offsetMs(lastChangeMs - 1000);
        if (lastChangeMs === fromMs && this.#findLocal(leftLocalMs) < firstLocalMs) return fromMs;
        firstLocalMs = Math.max(firstLocalMs, leftLocalMs);
      }
      const foundMs = this.#findLocal(firstLocalMs) - offsetMs;
      const changeMs = this.#findChange(fromMs, Math.min(foundMs, fromMs + DAY_MS));
      if (changeMs === undefined && foundMs <= fromMs + DAY_MS) return foundMs;
      fromMs = changeMs ?? Math.max(fromMs + DAY_MS, foundMs - 2 * DAY_MS);
    }
  }

  /** The first matching local time that is not before this one. */
  #findLocal(localMs: number): number {
    try {
      this.#expression.reset(new Date(localMs - 1000));
      return this.#expression.next().getTime();
    } catch {
      throw badRequest('the cron expression matches no time in the future');
    }
  }

  /** The first second after `fromMs`, up to `toMs`, that has another offset. */
  #findChange(fromMs: number, toMs: number): number | undefined {
    const offsetMs = this.#offsetMs(fromMs);
    if (this.#offsetMs(toMs) === offsetMs) return undefined;
    let [low, high] = [fromMs / 1000, toMs / 1000];
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (this.#offsetMs(1000 * middle) === offsetMs) low = middle;
      else high = middle;
    }
    return 1000 * high;
  }

  /** The local time minus UTC. */
  #offsetMs(atMs: number): number {
    const [, sign, hours = 0, minutes = 0] =
      /GMT([+\u2212-])(\d\d):(\d\d)/.exec(this.#format.format(atMs)) ?? [];
    return (sign === '+' ? 60_000 : -60_000) * (60 * Number(hours) + Number(minutes));
  }
}

/**
 * The occurrences of a cron expression, or of an interval such as `@every 90m`, which are its multiples since 1970.
 *
 * @throws HoldfastError `HF_BAD_REQUEST`
 */
export function readTiming(text: string, timeZone: string): Pick<Cron, 'next'> {
  const intervalMs = readIntervalMs(text);
  if (intervalMs === undefined) return new Cron(text, timeZone);
  if (intervalMs > DELAY_MS_MAX) throw badRequest('an interval has at most 366 days');
  return { next: (afterMs) => (Math.floor(afterMs / intervalMs) + 1) * intervalMs };
}

/** The length of an interval such as `@every 90m`, in milliseconds; undefined for any other expression. */
export function readIntervalMs(text: string): number | undefined {
  const match = /^@every ([1-9]\d{0,8})([smhd])$/.exec(text);
  return match === null ? undefined : Number(match[1]) * UNIT_MS[match[2]];
}

/** Whether an expression has a field for the second, or is an interval of less than a minute. */
export function hasSeconds(text: string): boolean {
  return splitFields(text).length === 6 || (readIntervalMs(text) ?? 60_000) < 60_000;
}

function splitFields(text: string): readonly string[] {
  return text.trim().split(/\s+/);
}

function parse(text: string): CronExpression {
  if (text.length > CRON_CHARS_MAX)
    throw badRequest(`a cron expression has at most ${CRON_CHARS_MAX} characters`);
  const fields = splitFields(text);
  // The library would fill in missing fields, and choose a new random value for `H` in every process.
  if (!MACROS.includes(text) && fields.length !== 5 && fields.length !== 6)
    throw badRequest(
      `a cron expression has 5 fields, or 6 with seconds first, or is one of ${MACROS.join(', ')}, or an interval such as @every 90m`,
    );
  if (/(?<!t)H/i.test(text) && !MACROS.includes(text)) throw badRequest('a cron expression cannot have H');
  const normalized = MACROS.includes(text) ? text : normalizeFields(fields);
  try {
    return CronExpressionParser.parse(normalized, { tz: 'UTC', currentDate: 0, hashSeed: 'unused' });
  } catch (error) {
    throw badRequest(`the cron expression is invalid: ${asError(error).message}`);
  }
}

function findFormat(timeZone: string): Intl.DateTimeFormat {
  const format = findZoneFormat(timeZone);
  if (format !== undefined) return format;
  throw badRequest(`this release of Node.js does not know the time zone ${JSON.stringify(timeZone)}`);
}
