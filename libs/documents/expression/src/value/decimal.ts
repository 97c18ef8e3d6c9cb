import { assert } from '@holdfast/io';
import { decimalText } from '@holdfast/index';
import { parseDecimal } from '@holdfast/json';

// The number model. Every operation is first computed exactly, in decimal. If its operands and its result are integers, that
// is the result. Every other result is rounded to the nearest double: see `toResult`.
// The exception is a result of decimals: see `precision.ts`.

/** A number that is not a safe integer: `coefficient x 10^exponent`, where the coefficient is not divisible by 10. */
export class Decimal {
  readonly coefficient: bigint;
  readonly exponent: number;
  /** It is written with digits only. `1e30` is not an integer in this sense: the program that wrote it had a double. */
  readonly isInteger: boolean;

  constructor(coefficient: bigint, exponent: number, isInteger = false) {
    this.coefficient = coefficient;
    this.exponent = exponent;
    this.isInteger = isInteger;
  }
}

/** An exact number: a JavaScript number for safe integers, otherwise a {@link Decimal}. */
export type Numeric = number | Decimal;

/**
 * Longest number for calculations, in digits.
 *
 * The time grows with the square of the length.
 */
export const DIGITS_MAX = 1000;
/** Digits of a quotient before it is rounded to a double. */
const QUOTIENT_DIGITS = 34;
/** Larger exponents are reduced to this one, as in an index. */
const EXPONENT_MAX = 2 ** 47;
/**
 * Greatest distance between the digits of two numbers that are added.
 *
 * The sum would have as many digits as the distance, although 1e1000000 has only nine characters.
 */
export const DIGITS_APART_MAX = 2000;

const SHORT_DIGITS = 20;
const SHORT_END = 10n ** BigInt(SHORT_DIGITS);

/** A decimal number with at most 15 digits survives the conversion to a normal double and back. */
const DOUBLE_COEFFICIENT_END = 10n ** 15n;
const DOUBLE_EXPONENT_MAX = 290;

/** An estimate of the digits that are written for a number, in linear time. */
export function countDigits(value: Numeric): number {
  if (typeof value === 'number') return SHORT_DIGITS;
  const zeros = value.isInteger ? value.exponent : 0;
  if (magnitude(value.coefficient) < SHORT_END) return SHORT_DIGITS + zeros;
  return Math.ceil(value.coefficient.toString(16).length * Math.log10(16)) + zeros;
}

export function isInteger(value: Numeric): boolean {
  return typeof value === 'number' || value.isInteger;
}

/**
 * Converts an exact value to the result of an operation, which every client can read: an integer with all its digits, or the
 * nearest double. Undefined when it is too large for that, or so small that it would become 0.
 *
 * @param ofIntegers all operands were integers
 */
export function toResult(exact: Numeric | undefined, ofIntegers: boolean): Numeric | undefined {
  if (exact === undefined || typeof exact === 'number') return exact;
  const { coefficient, exponent } = exact;
  if (ofIntegers && exponent >= 0) {
    const digits = magnitude(coefficient).toString().length + exponent;
    return digits <= DIGITS_MAX ? new Decimal(coefficient, exponent, true) : undefined;
  }
  if (isShort(exact)) return new Decimal(coefficient, exponent);
  const double = Number(`${coefficient}e${exponent}`);
  return Number.isFinite(double) && double !== 0 ? parseNumeric(double.toExponential()) : undefined;
}

/** Whether a number has so few digits that a double certainly holds it. */
export function isShort({ coefficient, exponent }: Decimal): boolean {
  return magnitude(coefficient) < DOUBLE_COEFFICIENT_END && Math.abs(exponent) <= DOUBLE_EXPONENT_MAX;
}

export function parseNumeric(text: string): Numeric {
  const plain = Number(text);
  if (Number.isSafeInteger(plain) && /^-?\d{1,15}$/.test(text)) return plain === 0 ? 0 : plain;
  assert(/^-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?$/.test(text), 'a number has the form of JSON');
  const { sign, digits, exponent } = parseDecimal(text, EXPONENT_MAX);
  const coefficient = sign < 0 ? -BigInt(digits) : BigInt(digits);
  if (exponent < 0) return new Decimal(coefficient, exponent);
  const value = toNumeric(coefficient, exponent);
  if (typeof value === 'number' || /[.eE]/.test(text)) return value;
  return new Decimal(value.coefficient, value.exponent, true);
}

function toNumeric(coefficient: bigint, exponent: number): Numeric {
  if (coefficient === 0n) return 0;
  const digits = coefficient.toString();
  // A regular expression for trailing zeros takes quadratic time on zeros in the middle.
  let zeros = 0;
  while (digits[digits.length - 1 - zeros] === '0') zeros++;
  if (
    exponent + zeros >= 0 &&
    exponent >= -zeros &&
    digits.length + exponent <= (coefficient < 0n ? 17 : 16)
  ) {
    const integer = Number(digits.slice(0, digits.length - zeros)) * 10 ** (exponent + zeros);
    if (Number.isSafeInteger(integer)) return integer;
  }
  return new Decimal(zeros === 0 ? coefficient : BigInt(digits.slice(0, -zeros)), exponent + zeros);
}

/** Formats a number with all its digits. Beyond the safe integers, only an integer is written without point and exponent. */
export function numericText(value: Numeric): string {
  if (typeof value === 'number') return String(value);
  const isNegative = value.coefficient < 0n;
  const digits = (isNegative ? -value.coefficient : value.coefficient).toString();
  const sign = isNegative ? '-' : '';
  const places = digits.length + value.exponent;
  if (value.isInteger) return sign + digits.padEnd(places, '0');
  if (value.exponent < 0) return sign + decimalText(digits, places);
  return `${sign}${digits[0]}${digits.length > 1 ? '.' : ''}${digits.slice(1)}e+${places - 1}`;
}

function toDecimal(value: Numeric): Decimal {
  return typeof value === 'number' ? new Decimal(BigInt(value), 0) : value;
}

/** The exact sum. Undefined when the digits are too far apart. */
export function add(a: Numeric, b: Numeric): Numeric | undefined {
  if (typeof a === 'number' && typeof b === 'number') {
    const sum = a + b;
    if (Number.isSafeInteger(sum)) return sum;
  }
  const [x, y] = aligned(toDecimal(a), toDecimal(b)) ?? [];
  return x === undefined || y === undefined
    ? undefined
    : toNumeric(x.coefficient + y.coefficient, x.exponent);
}

export function negate(value: Numeric): Numeric {
  if (typeof value === 'number') return value === 0 ? 0 : -value;
  return new Decimal(-value.coefficient, value.exponent, value.isInteger);
}

export function multiply(a: Numeric, b: Numeric): Numeric | undefined {
  if (typeof a === 'number' && typeof b === 'number') {
    const product = a * b;
    if (Number.isSafeInteger(product)) return product === 0 ? 0 : product;
  }
  const [x, y] = [toDecimal(a), toDecimal(b)];
  const exponent = x.exponent + y.exponent;
  return Number.isSafeInteger(exponent) ? toNumeric(x.coefficient * y.coefficient, exponent) : undefined;
}

/**
 * The exact quotient if it is an integer. Any other quotient is a fraction with enough digits for {@link toResult} to round it.
 * Undefined for a division by 0.
 */
export function divide(a: Numeric, b: Numeric): Numeric | undefined {
  if (b === 0) return undefined;
  if (typeof a === 'number' && typeof b === 'number' && a % b === 0) return a / b === 0 ? 0 : a / b;
  const [x, y] = aligned(toDecimal(a), toDecimal(b)) ?? [toDecimal(a), toDecimal(b)];
  const digitLength = (value: bigint): number => magnitude(value).toString().length;
  const shift = Math.max(0, QUOTIENT_DIGITS + digitLength(y.coefficient) - digitLength(x.coefficient));
  const dividend = x.coefficient * 10n ** BigInt(shift);
  const quotient = dividend / y.coefficient;
  // One more digit stands for the remainder, so that an inexact quotient looks neither like an integer nor like a tie.
  const sticky = dividend % y.coefficient === 0n ? 0n : quotient < 0n ? -1n : 1n;
  return toNumeric(quotient * 10n + sticky, x.exponent - y.exponent - shift - 1);
}

/** The result has the sign of the left side. Undefined for a division by 0. */
export function remainder(a: Numeric, b: Numeric): Numeric | undefined {
  if (b === 0) return undefined;
  if (typeof a === 'number' && typeof b === 'number') return a % b === 0 ? 0 : a % b;
  const [x, y] = aligned(toDecimal(a), toDecimal(b)) ?? [];
  return x === undefined || y === undefined
    ? undefined
    : toNumeric(x.coefficient % y.coefficient, x.exponent);
}

/** Rounds to this many decimal places, half away from zero. */
export function roundTo(value: Numeric, digits: number): Numeric {
  if (typeof value === 'number' || value.exponent >= 0) return value;
  const shifted = toInteger(toNumeric(value.coefficient, value.exponent + digits), 'round');
  const { coefficient, exponent } = toDecimal(shifted);
  return toNumeric(coefficient, exponent - digits);
}

/** Rounds to an integer: `floor`, `ceil`, or half away from zero. */
export function toInteger(value: Numeric, direction: 'floor' | 'ceil' | 'round'): Numeric {
  if (typeof value === 'number' || value.exponent >= 0) return value;
  const { coefficient, exponent } = value;
  if (-exponent > DIGITS_APART_MAX) {
    const isAway = direction === 'floor' ? coefficient < 0n : direction === 'ceil' && coefficient > 0n;
    return isAway ? (coefficient < 0n ? -1 : 1) : 0;
  }
  const unit = 10n ** BigInt(-exponent);
  const whole = coefficient / unit;
  const rest = coefficient % unit;
  const away = {
    floor: rest < 0n,
    ceil: rest > 0n,
    round: 2n * magnitude(rest) >= unit,
  }[direction];
  return toNumeric(away ? whole + (coefficient < 0n ? -1n : 1n) : whole, 0);
}

function magnitude(value: bigint): bigint {
  return value < 0n ? -value : value;
}

function aligned(a: Decimal, b: Decimal): readonly [Decimal, Decimal] | undefined {
  const exponent = Math.min(a.exponent, b.exponent);
  if (Math.max(a.exponent, b.exponent) - exponent > DIGITS_APART_MAX) return undefined;
  const at = (value: Decimal): Decimal =>
    new Decimal(value.coefficient * 10n ** BigInt(value.exponent - exponent), exponent);
  return [at(a), at(b)];
}
