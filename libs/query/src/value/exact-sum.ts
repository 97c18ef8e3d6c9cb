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
import { stepsOfArithmetic } from './steps.ts';
import { isNumeric, typeName, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

/** The state of a sum, as JSON. */
type PartialSum = readonly (string | number)[];

/** An exact sum that is rounded once, at the end: rounded intermediate results would depend on the number of places. */
export class ExactSum {
  readonly #isAverage: boolean;
  readonly #budget: WorkBudget;
  /** Undefined when it has too many digits. */
  #sum: Numeric | undefined = 0;
  #count = 0;
  #ofIntegers = true;

  constructor(isAverage: boolean, budget: WorkBudget) {
    this.#isAverage = isAverage;
    this.#budget = budget;
  }

  get bytes(): number {
    return 44 + countDigits(this.#sum ?? 0);
  }

  #add(value: Numeric): void {
    if (this.#sum === undefined) return;
    this.#budget.charge(stepsOfArithmetic(this.#sum, value));
    this.#sum = add(this.#sum, value);
  }

  add(value: Value): void {
    if (typeName(value) !== 'number') return;
    this.#count++;
    if (isNumeric(value)) {
      this.#ofIntegers &&= isInteger(value);
      this.#add(value);
    } else {
      this.#sum = undefined;
    }
  }

  merge([sum, count, ofIntegers]: PartialSum): void {
    this.#ofIntegers &&= ofIntegers === 1;
    this.#count += Number(count);
    if (sum === '') this.#sum = undefined;
    else this.#add(parseNumeric(String(sum)));
  }

  part(): PartialSum {
    return [this.#sum === undefined ? '' : numericText(this.#sum), this.#count, this.#ofIntegers ? 1 : 0];
  }

  result(): Value {
    if (this.#count === 0 || this.#sum === undefined) return null;
    this.#budget.charge(stepsOfArithmetic(this.#sum, this.#count));
    return toResult(this.#isAverage ? divide(this.#sum, this.#count) : this.#sum, this.#ofIntegers) ?? null;
  }
}
