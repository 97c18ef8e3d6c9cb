import { CostError } from './cost-error.ts';
import { Decimal, isInteger, isShort, type Numeric, toResult } from './decimal.ts';

/** Most significant digits of a result that is computed from a decimal, as in DynamoDB. */
export const DECIMAL_DIGITS_MAX = 38;
const COEFFICIENT_END = 10n ** BigInt(DECIMAL_DIGITS_MAX);

/** A decimal would have more than {@link DECIMAL_DIGITS_MAX} digits. */
export class DigitsError extends CostError {}

/**
 * How an operation returns a result that is not a double. Results of integers are always exact.
 *
 * - `decimal`: exactly, because an operand is declared as a decimal.
 * - `operands`: exactly if a double cannot hold one of the operands, and otherwise as the nearest double.
 * - `double`: as the nearest double. Commands of version 6 have no other precision.
 */
export type Precision = 'decimal' | 'operands' | 'double';

/**
 * As {@link toResult}, for an operation on two numbers that keeps decimals exact.
 *
 * @throws CostError as {@link checkDecimal}
 */
export function toPreciseResult(
  exact: Numeric | undefined,
  precision: Precision,
  a: Numeric,
  b: Numeric,
): Numeric | undefined {
  const result = toResult(exact, isInteger(a) && isInteger(b));
  return isRounded(exact, result) && isExactFor(precision, a, b) ? checkDecimal(exact) : result;
}

/** As {@link toPreciseResult}, for an operation that adds no digits to its operand, and so needs no limit. */
export function toShortenedResult(
  exact: Numeric,
  precision: Precision,
  operand: Numeric,
): Numeric | undefined {
  const result = toResult(exact, isInteger(operand));
  return isRounded(exact, result) && isExactFor(precision, operand) ? toDecimalResult(exact) : result;
}

/** Whether {@link toResult} has changed the digits of a number. */
export function isRounded(exact: Numeric | undefined, result: Numeric | undefined): exact is Decimal {
  if (typeof exact !== 'object' || result === undefined) return false;
  return (
    typeof result === 'number' ||
    result.exponent !== exact.exponent ||
    result.coefficient !== exact.coefficient
  );
}

/** Whether the result of an operation on these numbers is a decimal. */
export function isExactFor(precision: Precision, a: Numeric, b: Numeric = 0): boolean {
  return precision === 'operands' ? exceedsDouble(a) || exceedsDouble(b) : precision === 'decimal';
}

/** Whether a number within the range of doubles has digits that the nearest one loses. */
function exceedsDouble(value: Numeric): boolean {
  return typeof value !== 'number' && !isShort(value) && isRounded(value, toResult(value, false));
}

export function fitsDecimal({ coefficient }: Decimal): boolean {
  return -COEFFICIENT_END < coefficient && coefficient < COEFFICIENT_END;
}

/** A whole number is written without an exponent, which would make clients read it as a double. */
export function toDecimalResult({ coefficient, exponent }: Decimal): Decimal {
  return new Decimal(coefficient, exponent, exponent >= 0);
}

/** {@link toDecimalResult} within the limit. @throws DigitsError */
export function checkDecimal(exact: Decimal): Decimal {
  if (fitsDecimal(exact)) return toDecimalResult(exact);
  throw new DigitsError(
    `a decimal has at most ${DECIMAL_DIGITS_MAX} significant digits, and this result has more: apply ROUND to its operands`,
  );
}
