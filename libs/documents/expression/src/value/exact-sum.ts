import {
  add,
  countDigits,
  divide,
  isInteger,
  type Numeric,
  numericText,
  parseNumeric,
  toResult,
} from './decimal.ts';
import { checkDecimal, isExactFor, isRounded, type Precision } from './precision.ts';
import { stepsOfArithmetic } from './steps.ts';
import { isNumeric, typeName, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

/** The state of a sum, as JSON: the sum, the count, 1 if all values are integers, and a further 1 if it is a decimal. */
type PartialSum = readonly (string | number)[];

/** Amounts with at most this many decimal places are added as whole multiples of the last place, while that is exact. */
const PLACES = 6;
const SCALES = [1, 10, 100, 1e3, 1e4, 1e5];

/** An exact sum that is rounded once, at the end: rounded intermediate results would depend on the number of places. */
export class ExactSum {
  readonly #isAverage: boolean;
  readonly #budget: WorkBudget;
  /** Undefined when it has too many digits. */
  #sum: Numeric | undefined = 0;
  /** A further part of the sum, in units of the last of {@link PLACES}. A safe integer. */
  #units = 0;
  #count = 0;
  #ofIntegers = true;
  #precision: Precision;

  constructor(isAverage: boolean, budget: WorkBudget, precision: Precision) {
    // An average is a quotient.
    this.#precision = isAverage ? 'double' : precision;
    this.#isAverage = isAverage;
    this.#budget = budget;
  }

  get bytes(): number {
    return 44 + countDigits(this.#sum ?? 0);
  }

  #add(value: Numeric): void {
    if (this.#sum === undefined) return;
    this.#budget.charge(stepsOfArithmetic(this.#sum, value));
    const isShort = typeof value !== 'number' && value.exponent < 0 && value.exponent >= -PLACES;
    const units = isShort ? Number(value.coefficient) * SCALES[PLACES + value.exponent] : Number.NaN;
    if (Number.isSafeInteger(units) && Number.isSafeInteger(this.#units + units)) this.#units += units;
    else this.#sum = add(this.#sum, value);
  }

  #total(): Numeric | undefined {
    if (this.#sum === undefined || this.#units === 0) return this.#sum;
    return add(this.#sum, parseNumeric(`${this.#units}e-${PLACES}`));
  }

  add(value: Value): void {
    if (typeName(value) !== 'number') return;
    this.#count++;
    if (isNumeric(value)) {
      this.#ofIntegers &&= isInteger(value);
      if (typeof value !== 'number' && isExactFor(this.#precision, value)) this.#precision = 'decimal';
      this.#add(value);
    } else {
      this.#sum = undefined;
    }
  }

  merge([sum, count, ofIntegers, isDecimal]: PartialSum): void {
    if (isDecimal === 1) this.#precision = 'decimal';
    this.#ofIntegers &&= ofIntegers === 1;
    this.#count += Number(count);
    if (sum === '') this.#sum = undefined;
    else this.#add(parseNumeric(String(sum)));
  }

  part(): PartialSum {
    const sum = this.#total();
    const part = [sum === undefined ? '' : numericText(sum), this.#count, this.#ofIntegers ? 1 : 0];
    return this.#precision === 'decimal' ? [...part, 1] : part;
  }

  /** @throws CostError */
  result(): Value {
    const sum = this.#total();
    if (this.#count === 0 || sum === undefined) return null;
    this.#budget.charge(stepsOfArithmetic(sum, this.#count));
    const result = toResult(this.#isAverage ? divide(sum, this.#count) : sum, this.#ofIntegers);
    return this.#precision === 'decimal' && isRounded(sum, result) ? checkDecimal(sum) : (result ?? null);
  }
}
