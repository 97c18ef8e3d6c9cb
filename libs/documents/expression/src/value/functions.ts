import { TEXT_FUNCTIONS } from '@holdfast/index';
import { crc32, utf8 } from '@holdfast/io';
import { ARRAY_FUNCTIONS } from './array-functions.ts';
import {
  Decimal,
  DIGITS_MAX,
  negate,
  type Numeric,
  parseNumeric,
  roundTo,
  toInteger,
  toResult,
} from './decimal.ts';
import { INTERVAL_FUNCTIONS } from './interval.ts';
import { characterLength } from './like.ts';
import { type Precision, toShortenedResult } from './precision.ts';
import type { FunctionTable, ScalarFunction } from './scalar-function.ts';
import { stepsOfArithmetic } from './steps.ts';
import { TIME_FUNCTIONS } from './time-functions.ts';
import { countElements, isNull, isNumeric, JsonText, toJsonText, typeName, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

function ofText(usage: string, call: (text: string) => Value): ScalarFunction {
  return {
    usage,
    operands: [1, 1],
    call: ([value]) => (typeof value === 'string' ? call(value) : null),
  };
}

function ofNumber(
  usage: string,
  call: (value: Numeric, precision: Precision) => Numeric | undefined,
): ScalarFunction {
  return {
    usage,
    operands: [1, 1],
    call: ([value], _, precision) => (isNumeric(value) ? (call(value, precision) ?? null) : null),
  };
}

/** A fraction is rounded to an exact integer. A double such as 1e300 has no fraction, and stays a double. */
function rounded(
  value: Numeric,
  direction: 'floor' | 'ceil' | 'round',
  precision: Precision,
): Numeric | undefined {
  const isLargeDouble = value instanceof Decimal && !value.isInteger && value.exponent >= 0;
  return isLargeDouble
    ? toShortenedResult(value, precision, value)
    : toResult(toInteger(value, direction), true);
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
/** A number in a string, without white space. Its exponent is as short as in a document. */
const NUMBER = /^-?\d+(?:\.\d+)?(?:[eE][+-]?\d{1,14})?$/;

/** The types of `CAST`. */
export const CAST_TARGETS = ['INTEGER', 'NUMERIC', 'TEXT', 'BOOLEAN'] as const;
export type CastType = (typeof CAST_TARGETS)[number];

function toNumber(value: Value, budget: WorkBudget): Numeric | undefined {
  if (typeof value === 'boolean') return Number(value);
  if (typeof value !== 'string') return isNumeric(value) ? value : undefined;
  const text = value
    .trim()
    .replace(/^\+(?=[\d.])/, '')
    .replace(/^(-?)\.(?=\d)/, (_, sign: string) => `${sign}0.`);
  if (text.length > DIGITS_MAX || !NUMBER.test(text)) return undefined;
  const number = parseNumeric(text);
  budget.charge(2 * stepsOfArithmetic(number, 1));
  return number;
}

function cast([value, type]: readonly Value[], budget: WorkBudget, precision: Precision): Value {
  if (isNull(value)) return null;
  if (type === 'TEXT') return typeof value === 'string' ? value : toJsonText(value);
  if (type === 'BOOLEAN') {
    if (typeof value !== 'string')
      return typeof value === 'boolean' ? value : isNumeric(value) ? value !== 0 : null;
    const word = /^\s*(?:(true)|false)\s*$/i.exec(value);
    return word === null ? null : word[1] !== undefined;
  }
  const number = toNumber(value, budget);
  if (number === undefined || type === 'NUMERIC') return number ?? null;
  return rounded(number, isNegative(number) ? 'ceil' : 'floor', precision) ?? null;
}

/** Steps for each part into which a string is split. */
const PART_STEPS = 4;

/** Splits at whole characters. As in PostgreSQL, an empty delimiter occurs nowhere. @throws CostError */
function split(text: string, delimiter: string, budget: WorkBudget): readonly string[] {
  if (delimiter === '') return [text];
  const parts: string[] = [];
  const isInsidePair = (at: number): boolean => at > 0 && characterLength(text, at - 1) === 2;
  // The search of the runtime can take quadratic time, so this one is that of Knuth, Morris and Pratt.
  budget.charge(text.length + delimiter.length);
  const borders = new Int32Array(delimiter.length);
  const advance = (matched: number, unit: number): number => {
    let length = matched;
    while (length > 0 && delimiter.charCodeAt(length) !== unit) length = borders[length - 1];
    return delimiter.charCodeAt(length) === unit ? length + 1 : 0;
  };
  for (let i = 1; i < delimiter.length; i++) borders[i] = advance(borders[i - 1], delimiter.charCodeAt(i));
  let start = 0;
  for (let end = 1, matched = 0; end <= text.length; end++) {
    matched = advance(matched, text.charCodeAt(end - 1));
    if (matched < delimiter.length || isInsidePair(end - matched) || isInsidePair(end)) continue;
    budget.charge(PART_STEPS);
    parts.push(text.slice(start, end - matched));
    [start, matched] = [end, 0];
  }
  return [...parts, text.slice(start)];
}

function replace([text, old, replacement]: readonly Value[], budget: WorkBudget): Value {
  if (typeof text !== 'string' || typeof old !== 'string' || typeof replacement !== 'string') return null;
  const parts = split(text, old, budget);
  // Before the result is built, because it can be far longer than the operands.
  budget.charge((parts.length - 1) * replacement.length);
  return parts.join(replacement);
}

function splitPart([text, delimiter, number]: readonly Value[], budget: WorkBudget): Value {
  if (typeof text !== 'string' || typeof delimiter !== 'string' || typeof number !== 'number' || number === 0)
    return null;
  return split(text, delimiter, budget).at(number > 0 ? number - 1 : number) ?? '';
}

export const FUNCTIONS: FunctionTable = {
  ...ARRAY_FUNCTIONS,
  ...TIME_FUNCTIONS,
  ...INTERVAL_FUNCTIONS,
  CAST: {
    usage: 'CAST(value AS type)',
    operands: [2, 2],
    constants: {
      1: (type) => (CAST_TARGETS.some((one) => one === type) ? undefined : 'there is no such type'),
    },
    call: cast,
  },
  ABS: ofNumber('ABS(number)', (value, precision) =>
    toShortenedResult(isNegative(value) ? negate(value) : value, precision, value),
  ),
  CEIL: ofNumber('CEIL(number)', (value, precision) => rounded(value, 'ceil', precision)),
  FLOOR: ofNumber('FLOOR(number)', (value, precision) => rounded(value, 'floor', precision)),
  ROUND: {
    usage: 'ROUND(number[, digits behind the point])',
    operands: [1, 2],
    call: (operands, _, precision) => {
      const [value, digits] = operands.length === 1 ? [operands[0], 0] : operands;
      if (!isNumeric(value) || typeof digits !== 'number' || digits < 0 || digits > ROUND_DIGITS_MAX)
        return null;
      return (
        (digits === 0
          ? rounded(value, 'round', precision)
          : toShortenedResult(roundTo(value, digits), precision, value)) ?? null
      );
    },
  },
  LOWER: { ...ofText('LOWER(string)', TEXT_FUNCTIONS.LOWER), expands: /İ/ },
  CASEFOLD: {
    ...ofText('CASEFOLD(string)', TEXT_FUNCTIONS.CASEFOLD),
    expands: /[İΣς]/,
  },
  UPPER: {
    ...ofText('UPPER(string)', (text) => text.toUpperCase()),
    runtimeDependentFrom: 1,
    expands: /[ßŉǰΐΰև\u1e96-\u1e9a\u1f50-\u1ffc\ufb00-\ufb17]/,
  },
  TRIM: ofText('TRIM(string)', TEXT_FUNCTIONS.TRIM),
  REPLACE: { usage: 'REPLACE(string, old text, new text)', operands: [3, 3], call: replace },
  SPLIT_PART: {
    usage: 'SPLIT_PART(string, delimiter, number of the part from 1)',
    operands: [3, 3],
    call: splitPart,
  },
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
  TYPE: { usage: 'TYPE(value)', operands: [1, 1], isShallow: true, call: ([value]) => typeName(value) },
  CRC32: ofText('CRC32(string)', (text) => crc32(utf8(text.toWellFormed()))),
};
