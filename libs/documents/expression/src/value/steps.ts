import type { Collation } from '@holdfast/index';
import { Char } from '@holdfast/json';
import { countDigits, Decimal, DIGITS_APART_MAX, type Numeric } from './decimal.ts';
import { JsonText, type Value } from './value.ts';

// The cost of values in the steps of a `WorkBudget`.

/** Steps per character. Arrays and objects cost more, because they are taken apart and their members are sorted. */
const TEXT_STEPS = 1;
const COMPOUND_STEPS = 8;
const SCAN_STEPS = 2;
/** Steps of any operation on big integers. */
const DECIMAL_STEPS = 100;
/** Steps to parse or to format a time. */
export const TIME_STEPS = 200;

/** The steps to compare, sort or group a value. */
export function valueSteps(value: Value): number {
  if (typeof value === 'string') return TEXT_STEPS * value.length;
  if (typeof value !== 'object' || value === null) return 1;
  return value instanceof JsonText ? COMPOUND_STEPS * value.text.length : stepsOfDigits(countDigits(value));
}

/** The steps of one pass over a value, which does not take it apart: to write it, or to apply a function to it. */
export function stepsOfScan(value: Value): number {
  return value instanceof JsonText ? SCAN_STEPS * value.text.length : valueSteps(value);
}

/** As {@link valueSteps}, for the JSON value in `[start, end)`. */
export function stepsOfJson(json: Uint8Array, start: number, end: number): number {
  const isCompound = json[start] === Char.openArray || json[start] === Char.openObject;
  return (isCompound ? COMPOUND_STEPS : TEXT_STEPS) * (end - start);
}

/** What a collation adds to {@link valueSteps}. */
export function collationSteps(collation: Collation): number {
  return collation === 'time' ? TIME_STEPS : 0;
}

/** The steps of arithmetic. Operands are aligned first, so the distance of their exponents counts as digits. */
export function stepsOfArithmetic(a: Numeric, b: Numeric): number {
  if (typeof a === 'number' && typeof b === 'number') return DECIMAL_STEPS;
  const apart = Math.min(DIGITS_APART_MAX, Math.abs(getExponent(a) - getExponent(b)));
  return stepsOfDigits(countDigits(a) + countDigits(b) + apart);
}

function getExponent(value: Numeric): number {
  return value instanceof Decimal ? value.exponent : 0;
}

/** The conversion between binary and decimal digits takes more than linear time. */
function stepsOfDigits(digits: number): number {
  return DECIMAL_STEPS + digits * (12 + (digits >>> 9));
}
