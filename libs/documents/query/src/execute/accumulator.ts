import {
  ExactSum,
  findCollation,
  findPrecision,
  GroupKeyMap,
  isNull,
  toGroupKey,
  toJsonText,
  toOrderedBytes,
  type Value,
  valueOfJson,
  type WorkBudget,
} from '@holdfast/expression';
import { type Collation, Tag } from '@holdfast/index';
import { compareBytes } from '@holdfast/io';
import type { Aggregate } from '../plan/select-plan.ts';

/** The partial result of an aggregate in one partition, as JSON. Parts can be merged in any order. */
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

/** @param budget for sums and results. The caller charges for the values that it adds */
export function newAccumulator({ name, distinct, operand }: Aggregate, budget: WorkBudget): Accumulator {
  const collation = operand === undefined ? 'binary' : findCollation(operand);
  if (distinct && name !== 'MIN' && name !== 'MAX')
    return new DistinctValues(newAccumulator({ name, distinct: false, operand }, budget), collation, budget);
  switch (name) {
    case 'COUNT':
      return new Count(operand === undefined);
    case 'SUM':
    case 'AVG':
      return new ExactSum(name === 'AVG', budget, findPrecision(operand === undefined ? [] : [operand]));
    case 'MIN':
      return new Extreme(-1, collation, budget);
    case 'MAX':
      return new Extreme(1, collation, budget);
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

/** The first or last value in the common order of all values. */
class Extreme implements Accumulator {
  readonly #sign: number;
  readonly #collation: Collation;
  readonly #budget: WorkBudget;
  #best: { readonly ordered: Uint8Array; readonly json: string } | undefined;

  /** @param sign -1 for the minimum, 1 for the maximum */
  constructor(sign: number, collation: Collation, budget: WorkBudget) {
    this.#collation = collation;
    this.#sign = sign;
    this.#budget = budget;
  }

  get bytes(): number {
    return 64 + (this.#best === undefined ? 0 : this.#best.ordered.length + this.#best.json.length);
  }

  add(value: Value): void {
    if (isNull(value)) return;
    const ordered = toOrderedBytes(value, this.#collation);
    // Among times, any other value counts as NULL.
    if (ordered[0] <= Tag.null) return;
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

/** The distinct values of all partitions. */
class DistinctValues implements Accumulator {
  /** Gets each value when it is first seen. */
  readonly #plain: Accumulator;
  readonly #collation: Collation;
  /** JSON texts by the ordered form of their values. */
  readonly #values = new GroupKeyMap<string>();
  readonly #budget: WorkBudget;
  #bytes = 64;

  constructor(plain: Accumulator, collation: Collation, budget: WorkBudget) {
    this.#collation = collation;
    this.#plain = plain;
    this.#budget = budget;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(value: Value): void {
    if (isNull(value)) return;
    const ordered = toGroupKey(value, this.#collation, this.#budget);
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
