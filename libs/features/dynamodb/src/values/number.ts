/** Numbers are decimal text with up to 38 significant digits, between 1E-130 and 1E+126 in magnitude. */
import { add, negate, numericText, parseNumeric } from '@holdfast/expression';
import { assert } from '@holdfast/io';
import { compareDecimals, type DecimalDigits, formatDecimal, parseDecimal } from '@holdfast/json';
import { invalid } from '../errors.ts';
import { NUMBER_DIGITS_MAX } from '../limits.ts';

const EXPONENT_MIN = -130;
const EXPONENT_MAX = 125;
/** Most numbers are already canonical, and need no arithmetic. */
const CANONICAL = /^(?=.{1,38}$)(?:0|-?(?:[1-9]\d*(?:\.\d*[1-9])?|0\.\d*[1-9]))$/;
const SMALL_INTEGER = /^(?:0|-?[1-9]\d{0,14})$/;
const NUMBER = /^[+-]?(?=\.?\d)\d*(?:\.\d*)?(?:e[+-]?\d{1,15})?$/i;
/** Longer text is refused before it is parsed, in characters. The longest canonical number has 170. */
const TEXT_CHARS = 1024;

/**
 * The canonical form, which has no exponent, because the JavaScript document client refuses large numbers with one. Equal numbers
 * have equal text.
 *
 * @throws DynamoDbError
 */
export function toCanonicalNumber(text: string): string {
  if (CANONICAL.test(text)) return text;
  if (text.length > TEXT_CHARS || !NUMBER.test(text))
    throw invalid(`The parameter cannot be converted to a numeric value: ${text.slice(0, 100)}`);
  const number = parseDecimal(text);
  const problem = findProblem(number);
  if (problem !== undefined) throw invalid(problem);
  return formatDecimal(number);
}

/** The canonical form of a number in a stored document. Other protocols can write one beyond the limits, which keeps its text. */
export function readStoredNumber(text: string): string {
  if (CANONICAL.test(text) || text.length > TEXT_CHARS) return text;
  const number = parseDecimal(text);
  return findProblem(number) === undefined ? formatDecimal(number) : text;
}

/** Adds or subtracts exactly. @throws DynamoDbError if an operand or the exact result is beyond the limits */
export function addNumbers(left: string, right: string, sign: 1 | -1 = 1): string {
  if (SMALL_INTEGER.test(left) && SMALL_INTEGER.test(right))
    return String(Number(left) + sign * Number(right) + 0);
  const [a, b] = [parseNumeric(toCanonicalNumber(left)), parseNumeric(toCanonicalNumber(right))];
  const sum = add(a, sign < 0 ? negate(b) : b);
  assert(sum !== undefined, 'numbers within the limits are close enough to be added');
  return toCanonicalNumber(numericText(sum));
}

/** Compares two numbers exactly, and returns -1, 0 or 1. */
export function compareNumbers(left: string, right: string): number {
  // Rounding to doubles keeps the order, and can only make different numbers equal.
  return (
    Math.sign(Number(left) - Number(right)) ||
    (left === right ? 0 : Math.sign(compareDecimals(parseDecimal(left), parseDecimal(right))) || 0)
  );
}

/** The billed size of a number: one byte for two significant digits, one for the exponent, and one for a minus sign. */
export function sizeOfNumber(text: string): number {
  let first = 0;
  while (first < text.length && text[first] <= '0') first++;
  if (first === text.length) return 1;
  let end = text.length;
  while (text[end - 1] === '0') end--;
  const point = text.indexOf('.');
  const digits = end - first - (point > first && point < end ? 1 : 0);
  return 1 + Math.ceil(digits / 2) + (text[0] === '-' ? 1 : 0);
}

/** The shorter of two spellings for JSON. Only a long run of zeros gets an exponent. */
export function toJsonNumber(text: string): string {
  if (text.length <= NUMBER_DIGITS_MAX + 3) return text;
  const { sign, digits, exponent } = parseDecimal(text);
  if (!Number.isSafeInteger(exponent)) return text;
  return `${sign < 0 ? '-' : ''}${digits || 0}e${exponent}`;
}

/** Whether a stored number is within DynamoDB's limits of precision and magnitude. */
export function isValidNumber(text: string): boolean {
  return CANONICAL.test(text) || (text.length <= TEXT_CHARS && findProblem(parseDecimal(text)) === undefined);
}

function findProblem({ digits, exponent }: DecimalDigits): string | undefined {
  const power = digits.length + exponent - 1;
  if (digits.length > NUMBER_DIGITS_MAX)
    return `Attempting to store more than ${NUMBER_DIGITS_MAX} significant digits in a Number`;
  if (power > EXPONENT_MAX)
    return 'Number overflow. Attempting to store a number with magnitude larger than supported range';
  if (power < EXPONENT_MIN)
    return 'Number underflow. Attempting to store a number with magnitude smaller than supported range';
  return undefined;
}
