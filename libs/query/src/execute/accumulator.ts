import { compareBytes, keyText } from '@holdfast/io';
import type { Aggregate } from '../plan/select-plan.ts';
import {
  add,
  countDigits,
  divide,
  isInteger,
  type Numeric,
  numericText,
  parseNumeric,
  toResult,
} from '../value/decimal.ts';
import { isNumeric } from '../value/functions.ts';
import { stepsOfArithmetic } from '../value/steps.ts';
import { isNull, toJsonText, toOrderedBytes, typeName, type Value, valueOfJson } from '../value/value.ts';
import type { WorkBudget } from '../value/work-budget.ts';
import { GroupKeyMap } from './group-key-map.ts';

/** The partial result of an aggregate in one place, as JSON. Parts can be merged in any order. */
export type PartialAggregate = readonly (string | number)[];

/** Computes one aggregate of one group. Null and missing values are not counted. */
export interface Accumulator {
  add(value: Value): void;
  merge(part: PartialAggregate): void;
  part(): PartialAggregate;
  result(): Value;
  /** Approximate memory, in bytes. */
  readonly bytes: number;
}

/** Steps for each byte of a group key: it is hashed, sent to the coordinator and decoded there. */
const KEY_BYTE_STEPS = 1.75;
/** Further steps for a control character, which takes six characters in the JSON of the key, and seven in that of the value. */
const ESCAPE_STEPS = 12;

/** The ordered form of a value, one character per byte. It is equal for values that belong to one group. @throws CostError */
export function toGroupKey(value: Exclude<Value, undefined>, budget: WorkBudget): string {
  const bytes = toOrderedBytes(value);
  let escapes = 0;
  if (typeof value === 'string') for (let i = 0; i < bytes.length; i++) if (bytes[i] < 0x20) escapes++;
  budget.charge(Math.ceil(KEY_BYTE_STEPS * bytes.length) + ESCAPE_STEPS * escapes);
  return keyText(bytes);
}

/** @param budget for sums and results. The caller charges for the values that it adds */
export function newAccumulator({ name, distinct, operand }: Aggregate, budget: WorkBudget): Accumulator {
  if (distinct && name !== 'MIN' && name !== 'MAX')
    return new DistinctValues(newAccumulator({ name, distinct: false, operand }, budget), budget);
  switch (name) {
    case 'COUNT':
      return new Count(operand === undefined);
    case 'SUM':
    case 'AVG':
      return new Sum(name === 'AVG', budget);
    case 'MIN':
      return new Extreme(-1, budget);
    case 'MAX':
      return new Extreme(1, budget);
  }
}

class Count implements Accumulator {
  readonly bytes = 8;
  readonly #all: boolean;
  #count = 0;

  /** @param all count every row, whatever its value */
  constructor(all: boolean) {
    this.#all = all;
  }

  add(value: Value): void {
    if (this.#all || !isNull(value)) this.#count++;
  }

  merge([count]: PartialAggregate): void {
    this.#count += Number(count);
  }

  part(): PartialAggregate {
    return [this.#count];
  }

  result(): Value {
    return this.#count;
  }
}

/** An exact sum that is rounded once, at the end: rounded intermediate results would depend on the number of places. */
class Sum implements Accumulator {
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

  merge([sum, count, ofIntegers]: PartialAggregate): void {
    this.#ofIntegers &&= ofIntegers === 1;
    this.#count += Number(count);
    if (sum === '') this.#sum = undefined;
    else this.#add(parseNumeric(String(sum)));
  }

  part(): PartialAggregate {
    return [this.#sum === undefined ? '' : numericText(this.#sum), this.#count, this.#ofIntegers ? 1 : 0];
  }

  result(): Value {
    if (this.#count === 0 || this.#sum === undefined) return null;
    this.#budget.charge(stepsOfArithmetic(this.#sum, this.#count));
    return toResult(this.#isAverage ? divide(this.#sum, this.#count) : this.#sum, this.#ofIntegers) ?? null;
  }
}

/** The first or last value in the common order of all values. */
class Extreme implements Accumulator {
  readonly #sign: number;
  readonly #budget: WorkBudget;
  #best: { readonly ordered: Uint8Array; readonly json: string } | undefined;

  /** @param sign -1 for the minimum, 1 for the maximum */
  constructor(sign: number, budget: WorkBudget) {
    this.#sign = sign;
    this.#budget = budget;
  }

  get bytes(): number {
    return 64 + (this.#best === undefined ? 0 : this.#best.ordered.length + this.#best.json.length);
  }

  add(value: Value): void {
    if (isNull(value)) return;
    const ordered = toOrderedBytes(value);
    if (this.#best !== undefined && compareBytes(ordered, this.#best.ordered) * this.#sign <= 0) return;
    this.#best = { ordered, json: toJsonText(value) ?? 'null' };
  }

  merge([json]: PartialAggregate): void {
    if (json !== undefined) this.add(valueOfJson(String(json)));
  }

  part(): PartialAggregate {
    return this.#best === undefined ? [] : [this.#best.json];
  }

  result(): Value {
    this.#budget.charge(this.#best?.json.length ?? 0);
    return this.#best === undefined ? null : valueOfJson(this.#best.json);
  }
}

/** The distinct values of all places. */
class DistinctValues implements Accumulator {
  /** Gets each value when it is first seen. */
  readonly #plain: Accumulator;
  /** JSON texts by the ordered form of their values. */
  readonly #values = new GroupKeyMap<string>();
  readonly #budget: WorkBudget;
  #bytes = 64;

  constructor(plain: Accumulator, budget: WorkBudget) {
    this.#plain = plain;
    this.#budget = budget;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(value: Value): void {
    if (isNull(value)) return;
    const ordered = toGroupKey(value, this.#budget);
    this.#values.getOrInsert(ordered, () => {
      const json = toJsonText(value) ?? 'null';
      this.#plain.add(value);
      this.#bytes += ordered.length + json.length + 64;
      return json;
    });
  }

  merge(part: PartialAggregate): void {
    for (const json of part) this.add(valueOfJson(String(json)));
  }

  part(): PartialAggregate {
    return [...this.#values.values()];
  }

  result(): Value {
    return this.#plain.result();
  }
}
