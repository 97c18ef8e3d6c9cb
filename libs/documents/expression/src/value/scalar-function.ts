import { Decimal } from './decimal.ts';
import type { Precision } from './precision.ts';
import { stepsOfArithmetic, stepsOfScan } from './steps.ts';
import type { Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

/** A function of the language. It returns null for operands without a meaning. */
export interface ScalarFunction {
  readonly operands: readonly [least: number, most: number];
  /** For documentation and error messages. */
  readonly usage: string;
  /** @param budget has been charged for one pass over the operands, and is charged for any further work */
  readonly call: (operands: readonly Value[], budget: WorkBudget, precision: Precision) => Value;
  /** True when its result depends on whether its operand is declared as a decimal. */
  readonly usesDecimals?: true;
  /** True when the function does not read the content of its operands, so that their size costs nothing. */
  readonly isShallow?: true;
  /** True when its operands become parts of its result. `SET` then requires that each of them has a value. */
  readonly embeds?: true;
  /** Finds the characters that the function turns into several (SpecialCasing.txt of Unicode), which is many times slower. */
  readonly expands?: RegExp;
  /**
   * From this number of operands on, the result depends on the time zone database or the version of Unicode of the runtime. Replicas
   * could disagree about it, so no entry of a log has such a call.
   */
  readonly runtimeDependentFrom?: number;
  /** The version of the commands that has introduced it, if that is not the first one. */
  readonly since?: number;
  /** Statements write it as an operator, and cannot call it by its name. */
  readonly isOperator?: true;
  /** The operands that must be constants, by position. Each function returns what is wrong with a value, if anything. */
  readonly constants?: Readonly<
    Partial<Record<number, (value: Value, budget: WorkBudget) => string | undefined>>
  >;
}

export type FunctionTable = Readonly<Record<string, ScalarFunction>>;

/** Further steps for each character of a text in which a change of case turns one character into several. */
const EXPANSION_STEPS = 10;

/** Calls a function after charging for its operands. @throws CostError */
export function callFunction(
  { call, isShallow, expands }: ScalarFunction,
  operands: readonly Value[],
  budget: WorkBudget,
  precision: Precision = 'operands',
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
  return call(operands, budget, precision);
}
