import type { ArithmeticOperator } from '../language/ast.ts';
import { CostError } from './cost-error.ts';
import { add, Decimal, divide, multiply, negate, type Numeric, remainder } from './decimal.ts';
import { isNumeric } from './functions.ts';
import { stepsOfArithmetic } from './steps.ts';
import { DIGITS_MAX, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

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
const COEFFICIENT_END = 10n ** BigInt(DIGITS_MAX);

/** The result is null if the operator has no meaning, such as `'x' + 1` and `1 / 0`, or if there are too many digits. */
export function calculatorOf(
  operator: ArithmeticOperator,
): (a: Value, b: Value, budget: WorkBudget) => Value {
  if (operator === '||') return concatenation;
  const calculate = OF_NUMBERS[operator];
  return (a, b, budget) => {
    if (!isNumeric(a) || !isNumeric(b)) return null;
    budget.charge(stepsOfArithmetic(a, b));
    const result = calculate(a, b) ?? null;
    if (!(result instanceof Decimal)) return result;
    return -COEFFICIENT_END < result.coefficient && result.coefficient < COEFFICIENT_END ? result : null;
  };
}

/** Copies nothing: the operation that uses the result is charged for its characters. */
function concatenation(a: Value, b: Value): Value {
  if (typeof a !== 'string' || typeof b !== 'string') return null;
  if (a.length + b.length > STRING_CHARS_MAX) {
    throw new CostError(`|| makes strings of at most ${STRING_CHARS_MAX} characters`);
  }
  return a + b;
}
