import { keyText } from '@holdfast/io';
import { Char } from './scanner.ts';

/**
 * A number without rounding: `sign * digits * 10^exponent`. Equal numbers have equal fields. The digits are text, so that numbers of any
 * length are parsed and compared in linear time. Replicas evaluate these functions, so their results must never change.
 */
export interface DecimalDigits {
  readonly sign: -1 | 0 | 1;
  /** Without leading and trailing zeros; empty for zero. */
  readonly digits: string;
  readonly exponent: number;
}

/** Numbers with so many digits have different doubles, in the same order (IEEE 754, 5.12.2). */
const SHORT_DIGITS = 15;
const POWERS_OF_TEN = Array.from({ length: SHORT_DIGITS + 1 }, (_, i) => Number(`1e${i}`));
/** Splits a number without checking it: every part can be empty. */
const PARTS = /^([+-]?)(\d*)\.?(\d*)e?(.*)/i;

/** The double of a valid JSON number with at most 15 digits and no exponent; NaN for any other. */
export function readShortNumber(bytes: Uint8Array, start: number, end: number): number {
  const isNegative = bytes[start] === Char.minus;
  let digits = 0;
  let value = 0;
  let dot = end - 1;
  for (let at = isNegative ? start + 1 : start; at < end; at++) {
    const byte = bytes[at];
    if (byte === Char.dot) dot = at;
    else if (byte > Char.nine || ++digits > SHORT_DIGITS) return Number.NaN;
    else value = value * 10 + (byte - Char.zero);
  }
  // Both operands are exact, so the quotient is rounded once.
  return (isNegative ? -value : value) / POWERS_OF_TEN[end - 1 - dot];
}

/** Reads a valid JSON number, in linear time. */
export function readDecimal(bytes: Uint8Array, start: number, end: number): DecimalDigits {
  return parseDecimal(keyText(bytes.subarray(start, end)));
}

/**
 * Parses a number whose syntax the caller has checked. Beyond JSON, it can have a plus sign, leading zeros, and no digits on one side
 * of its point.
 *
 * @param powerMax a written exponent of a larger magnitude is reduced to this one
 */
export function parseDecimal(text: string, powerMax = Number.POSITIVE_INFINITY): DecimalDigits {
  const [, sign, whole, fraction, power] = PARTS.exec(text) as RegExpExecArray;
  const all = whole + fraction;
  let [first, last] = [0, all.length];
  while (all[first] === '0') first++;
  if (first === last) return { sign: 0, digits: '', exponent: 0 };
  while (all[last - 1] === '0') last--;
  return {
    sign: sign === '-' ? -1 : 1,
    digits: all.slice(first, last),
    exponent: Math.max(-powerMax, Math.min(powerMax, Number(power))) - fraction.length + (all.length - last),
  };
}

/** Negative, zero or positive, as `a` is less than, equal to or greater than `b`. */
export function compareDecimals(a: DecimalDigits, b: DecimalDigits): number {
  if (a.sign !== b.sign) return a.sign - b.sign;
  const magnitude = a.digits.length + a.exponent - (b.digits.length + b.exponent);
  return a.sign * (magnitude || Number(a.digits > b.digits) - Number(a.digits < b.digits));
}

/** Takes time proportional to the product of the lengths of the numbers. @param divisor positive */
export function isMultiple(value: DecimalDigits, divisor: DecimalDigits): boolean {
  if (value.sign === 0) return true;
  // The digits of the value do not end in a zero.
  if (value.exponent < divisor.exponent) return false;
  // Further zeros add only factors of 2 and 5, of which the divisor has fewer than four for each digit.
  const digits =
    value.digits + '0'.repeat(Math.min(value.exponent - divisor.exponent, 4 * divisor.digits.length));
  const modulus = BigInt(divisor.digits);
  let rest = 0n;
  for (let at = 0; at < digits.length; at += SHORT_DIGITS) {
    const part = digits.slice(at, at + SHORT_DIGITS);
    rest = (rest * BigInt(POWERS_OF_TEN[part.length]) + BigInt(part)) % modulus;
  }
  return rest === 0n;
}

/** Formats a number without an exponent. The caller must limit the exponent, which determines the length of the text. */
export function formatDecimal({ sign, digits, exponent }: DecimalDigits): string {
  if (sign === 0) return '0';
  const padded = exponent >= 0 ? digits + '0'.repeat(exponent) : digits.padStart(1 - exponent, '0');
  return (
    (sign < 0 ? '-' : '') +
    (exponent >= 0 ? padded : `${padded.slice(0, exponent)}.${padded.slice(exponent)}`)
  );
}
