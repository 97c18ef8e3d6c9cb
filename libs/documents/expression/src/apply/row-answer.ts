import { equalBytes, pureKernels, utf8 } from '@holdfast/io';
import { ANSWER_DIGEST_BYTES, type SeenAnswer } from '@holdfast/wire';
import { Compiler } from '../evaluate/compiler.ts';
import { FieldList, type Row, RowView } from '../evaluate/row-view.ts';
import { optional, recordOf } from '../program/codec.ts';
import type { Expression } from '../program/expression.ts';
import { EXPRESSION, EXPRESSIONS } from '../program/instructions.ts';
import { compileOnce, type Decoded, ReplicatedProgram, unlessInvalid } from '../program/program.ts';
import type { WorkBudget } from '../value/work-budget.ts';

/** Every row that a statement names has a copy in its check. Bytes. */
const ANSWER_PROGRAM_BYTES_MAX = 2 * 1024;
/** Steps to hash one character of an answer. */
const DIGEST_STEPS = 8;

/** What a statement asks of one row. Its answer is the values of the items, or nothing if the row is absent or does not match. */
export interface RowQuery {
  readonly where: Expression | undefined;
  readonly items: readonly Expression[];
}

/** The `program` of `SeenAnswer`. */
export const ANSWER_PROGRAM: ReplicatedProgram<RowQuery> = new ReplicatedProgram(
  recordOf<RowQuery>({ where: optional(EXPRESSION), items: EXPRESSIONS }),
  ANSWER_PROGRAM_BYTES_MAX,
);

const NO_ANSWER = new Uint8Array(ANSWER_DIGEST_BYTES);

/** Computes the digest of the answer for a row. @throws CostError, MismatchError */
type DigestAnswer = (row: Row | undefined, budget: Pick<WorkBudget, 'charge'>) => Uint8Array;

/** For a result of `ANSWER_PROGRAM.decode`. */
export const compileRowQuery: (decoded: Decoded<RowQuery>, version: number) => DigestAnswer =
  compileOnce(compileDigest);

function compileDigest({ where, items }: RowQuery, version: number): DigestAnswer {
  const fields = new FieldList(version);
  // The statement can be a change. A query then merely has no digest for such a row, and is checked by its revision.
  const compiler = new Compiler(fields, { checks: 'change' });
  const test = where && compiler.test(where);
  const writes = items.map((item) => compiler.json(item));
  const view = new RowView(fields);
  return (row, budget) => {
    if (row === undefined) return NO_ANSWER;
    try {
      view.load(row);
      if (test !== undefined && test(view) !== true) return NO_ANSWER;
      // The text of a missing value is empty, which no JSON is.
      const answer = writes.map((write) => write(view) ?? '').join('\0');
      view.budget.charge(DIGEST_STEPS * answer.length);
      return pureKernels.sha256(utf8(answer)).slice(0, ANSWER_DIGEST_BYTES);
    } finally {
      view.clear();
      budget.charge(view.budget.take());
    }
  };
}

/** Whether a row gives the answer that was seen. False if the program is invalid, or exceeds the budget. Accepts any bytes. */
export function givesSameAnswer(
  { program, digest }: SeenAnswer,
  row: Row | undefined,
  budget: WorkBudget,
  version: number,
): boolean {
  const compare = (): boolean => {
    const decoded = ANSWER_PROGRAM.decode(program);
    budget.charge(decoded.steps);
    return equalBytes(compileRowQuery(decoded, version)(row, budget), digest);
  };
  return program.length > 0 && unlessInvalid(compare) === true;
}
