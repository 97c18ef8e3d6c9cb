import { Decimal, isInteger, negate, type Numeric, roundTo, toInteger, toResult } from './decimal.ts';
import { characterLength } from './like.ts';
import { stepsOfArithmetic, stepsOfScan } from './steps.ts';
import { countElements, isNull, JsonText, typeName, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

/** A function of the language. It returns null for operands without a meaning. */
export interface ScalarFunction {
  readonly operands: readonly [least: number, most: number];
  /** For documentation and error messages. */
  readonly usage: string;
  readonly call: (operands: readonly Value[]) => Value;
  /** True when the function does not read the content of its operands, so that their size costs nothing. */
  readonly isShallow?: true;
  /** Finds the characters that the function turns into several (SpecialCasing.txt of Unicode), which is many times slower. */
  readonly expands?: RegExp;
}

/** Further steps for each character of a text in which a change of case turns one character into several. */
const EXPANSION_STEPS = 10;

/** Calls a function after charging for its operands. @throws CostError */
export function callFunction(
  { call, isShallow, expands }: ScalarFunction,
  operands: readonly Value[],
  budget: WorkBudget,
): Value {
  if (isShallow !== true) {
    // Rounding aligns a number with an integer.
    for (const value of operands)
      budget.charge(value instanceof Decimal ? stepsOfArithmetic(value, 1) : stepsOfScan(value));
  }
  const [first] = operands;
  // The test is a second pass over the text.
  if (typeof first === 'string' && expands !== undefined)
    budget.charge((expands.test(first) ? EXPANSION_STEPS : 1) * first.length);
  return call(operands);
}

export function isNumeric(value: Value): value is Numeric {
  return typeof value === 'number' || value instanceof Decimal;
}

function ofText(usage: string, call: (text: string) => Value): ScalarFunction {
  return {
    usage,
    operands: [1, 1],
    call: ([value]) => (typeof value === 'string' ? call(value) : null),
  };
}

function ofNumber(usage: string, call: (value: Numeric) => Numeric | undefined): ScalarFunction {
  return { usage, operands: [1, 1], call: ([value]) => (isNumeric(value) ? (call(value) ?? null) : null) };
}

/** A fraction is rounded to an exact integer. A double such as 1e300 has no fraction, and stays a double. */
function rounded(value: Numeric, direction: 'floor' | 'ceil' | 'round'): Numeric | undefined {
  const isLargeDouble = value instanceof Decimal && !value.isInteger && value.exponent >= 0;
  return toResult(toInteger(value, direction), !isLargeDouble);
}

/** `Date.parse` takes 30 February for a day of March. */
function isCalendarDay(day: string): boolean {
  const ms = Date.parse(day);
  return !Number.isNaN(ms) && new Date(ms).toISOString().startsWith(day);
}

/** The position after `count` code points from `from`, or the end of the text. */
function skipCharacters(text: string, from: number, count: number): number {
  let at = from;
  for (let i = 0; i < count && at < text.length; i++) at += characterLength(text, at);
  return at;
}

function countCharacters(text: string): number {
  let count = 0;
  for (let at = 0; at < text.length; at += characterLength(text, at)) count++;
  return count;
}

const isNegative = (value: Numeric): boolean =>
  typeof value === 'number' ? value < 0 : value.coefficient < 0n;

const ROUND_DIGITS_MAX = 100;
/** The largest time of a JavaScript Date. */
const TIME_MS_MAX = 8.64e15;
/** A date, or a time with its zone. Without a zone, the result would depend on the settings of the node. */
const ISO_TIME = /^\d{4}-\d\d-\d\d(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))?$/;

export const FUNCTIONS: Readonly<Record<string, ScalarFunction>> = {
  ABS: ofNumber('ABS(number)', (value) =>
    toResult(isNegative(value) ? negate(value) : value, isInteger(value)),
  ),
  CEIL: ofNumber('CEIL(number)', (value) => rounded(value, 'ceil')),
  FLOOR: ofNumber('FLOOR(number)', (value) => rounded(value, 'floor')),
  ROUND: {
    usage: 'ROUND(number[, digits behind the point])',
    operands: [1, 2],
    call: (operands) => {
      const [value, digits] = operands.length === 1 ? [operands[0], 0] : operands;
      if (!isNumeric(value) || typeof digits !== 'number' || digits < 0 || digits > ROUND_DIGITS_MAX)
        return null;
      return (
        (digits === 0 ? rounded(value, 'round') : toResult(roundTo(value, digits), isInteger(value))) ?? null
      );
    },
  },
  LOWER: { ...ofText('LOWER(string)', (text) => text.toLowerCase()), expands: /İ/ },
  UPPER: {
    ...ofText('UPPER(string)', (text) => text.toUpperCase()),
    expands: /[ßŉǰΐΰև\u1e96-\u1e9a\u1f50-\u1ffc\ufb00-\ufb17]/,
  },
  TRIM: ofText('TRIM(string)', (text) => text.trim()),
  LENGTH: {
    usage: 'LENGTH(string or array)',
    operands: [1, 1],
    call: ([value]) => {
      if (typeof value === 'string') return countCharacters(value);
      return value instanceof JsonText && typeName(value) === 'array' ? countElements(value) : null;
    },
  },
  SUBSTRING: {
    usage: 'SUBSTRING(string, first character from 1[, characters])',
    operands: [2, 3],
    call: (operands) => {
      const [text, from, length] = operands.length === 2 ? [...operands, Number.POSITIVE_INFINITY] : operands;
      if (typeof text !== 'string' || typeof from !== 'number') return null;
      if (typeof length !== 'number' || length < 0) return null;
      const start = Math.max(0, from - 1);
      const end = Math.max(start, from - 1 + length);
      const first = skipCharacters(text, 0, start);
      return text.slice(first, skipCharacters(text, first, end - start));
    },
  },
  COALESCE: {
    usage: 'COALESCE(value, …)',
    operands: [1, 64],
    isShallow: true,
    call: (values) => values.find((value) => !isNull(value)) ?? null,
  },
  TIME: {
    usage: 'TIME(milliseconds since 1970)',
    operands: [1, 1],
    call: ([ms]) =>
      typeof ms === 'number' && Math.abs(ms) <= TIME_MS_MAX ? new Date(ms).toISOString() : null,
  },
  TIME_MS: ofText('TIME_MS(time such as 2026-12-18T09:30:00Z)', (text) => {
    const ms = ISO_TIME.test(text) && isCalendarDay(text.slice(0, 10)) ? Date.parse(text) : Number.NaN;
    return Number.isNaN(ms) ? null : ms;
  }),
  TYPE: { usage: 'TYPE(value)', operands: [1, 1], isShallow: true, call: ([value]) => typeName(value) },
};

/** Functions of the current time, which is the same for the whole statement. */
export const MOMENTS: Readonly<Record<string, (nowMs: number) => Value>> = {
  NOW: (nowMs) => new Date(nowMs).toISOString(),
  NOW_MS: (nowMs) => nowMs,
};
