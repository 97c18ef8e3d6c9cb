import { CostError } from './cost-error.ts';
import { add, divide, multiply, negate, type Numeric, remainder } from './decimal.ts';
import { type Precision, toPreciseResult, toShortenedResult } from './precision.ts';
import { stepsOfArithmetic, valueSteps } from './steps.ts';
import { isNumeric, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

export const ARITHMETIC_OPERATORS = ['+', '-', '*', '/', '%', '||'] as const;

export type ArithmeticOperator = (typeof ARITHMETIC_OPERATORS)[number];

const OF_NUMBERS: Readonly<
  Record<Exclude<ArithmeticOperator, '||'>, (a: Numeric, b: Numeric) => Numeric | undefined>
> = {
  '+': add,
  '-': (a, b) => add(a, negate(b)),
  '*': multiply,
  '/': divide,
  '%': remainder,
};

/** Longest result of `||`, in characters. */
const STRING_CHARS_MAX = 1024 * 1024;

/** The result is null if the operator has no meaning, such as `'x' + 1` and `1 / 0`, or if it is too large. */
export function createCalculator(
  operator: ArithmeticOperator,
  precision: Precision = 'operands',
): (a: Value, b: Value, budget: WorkBudget) => Value {
  if (operator === '||') return concatenation;
  const calculate = OF_NUMBERS[operator];
  // Few quotients have an exact form.
  const kept = operator === '/' ? 'double' : precision;
  return (a, b, budget) => {
    if (!isNumeric(a) || !isNumeric(b)) return null;
    budget.charge(stepsOfArithmetic(a, b));
    return toPreciseResult(calculate(a, b), kept, a, b) ?? null;
  };
}

/** The unary minus. */
export function opposite(value: Value, budget: WorkBudget, precision: Precision): Value {
  if (!isNumeric(value)) return null;
  budget.charge(valueSteps(value));
  return toShortenedResult(negate(value), precision, value) ?? null;
}

/** Copies nothing: the operation that uses the result is charged for its characters. */
function concatenation(a: Value, b: Value): Value {
  if (typeof a !== 'string' || typeof b !== 'string') return null;
  if (a.length + b.length > STRING_CHARS_MAX) {
    throw new CostError(`|| makes strings of at most ${STRING_CHARS_MAX} characters`);
  }
  return a + b;
}
