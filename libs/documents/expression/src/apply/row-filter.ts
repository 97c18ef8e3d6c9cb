import { compareBytes, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { Compiler } from '../evaluate/compiler.ts';
import { FieldList, type Row, RowView } from '../evaluate/row-view.ts';
import type { Expression } from '../program/expression.ts';
import { EXPRESSION } from '../program/instructions.ts';
import { ReplicatedProgram, unlessInvalid } from '../program/program.ts';
import { CostError } from '../value/cost-error.ts';
import { STEPS_MAX } from '../value/work-budget.ts';

/** The compiled condition of a statement as the filter of a check, in bytes. Every check of the statement has a copy. */
const FILTER_BYTES_MAX = 8 * 1024;

export const FILTER_PROGRAM: ReplicatedProgram<Expression> = new ReplicatedProgram(
  EXPRESSION,
  FILTER_BYTES_MAX,
);

/** The `filter` of `SeenMatches`. Without a condition, every row that was read counts, which is safe but causes more conflicts. */
export function encodeRowFilter(where: Expression | undefined): Uint8Array {
  return (where && unlessInvalid(() => FILTER_PROGRAM.encode(where))) ?? EMPTY_BYTES;
}

/** @param intervals undefined = all keys */
export function isAmong(key: Uint8Array, intervals: readonly KeyInterval[] | undefined): boolean {
  const contains = ({ start, end }: KeyInterval): boolean =>
    compareBytes(start, key) <= 0 && (end.length === 0 || compareBytes(key, end) < 0);
  return intervals?.some(contains) ?? true;
}

/** Tells which rows can have an effect on the result of a statement. It accepts all rows that it cannot decide about. */
export class RowFilter {
  /** Of the work so far. */
  steps = 0;

  readonly #where: readonly [test: ReturnType<Compiler['test']>, view: RowView] | undefined;

  /** @param encoded from {@link encodeRowFilter} @param version of the commands */
  constructor(encoded: Uint8Array, version: number) {
    const decoded = encoded.length === 0 ? undefined : unlessInvalid(() => FILTER_PROGRAM.decode(encoded));
    const where = decoded?.body;
    const fields = new FieldList(version);
    const test = where && unlessInvalid(() => new Compiler(fields, { checks: 'none' }).test(where));
    this.steps = decoded?.steps ?? 0;

    this.#where = test && [test, new RowView(fields)];
  }

  accepts(row: Row): boolean {
    if (this.#where === undefined) return true;
    const [test, view] = this.#where;
    try {
      view.load(row);
      return test(view) === true;
    } catch (error) {
      if (!(error instanceof CostError)) throw error;
      return true;
    } finally {
      this.steps += Math.min(view.budget.take(), STEPS_MAX);
    }
  }
}
