import { Compiler } from '../evaluate/compiler.ts';
import { FieldList, type Row, RowView } from '../evaluate/row-view.ts';
import type { Expression } from '../program/expression.ts';
import { EXPRESSION } from '../program/instructions.ts';
import { ReplicatedProgram } from '../program/program.ts';
import type { WorkBudget } from '../value/work-budget.ts';

/** The compiled condition of a write or a feed, in bytes. */
const CONDITION_BYTES_MAX = 256 * 1024;

/** The value of a check with `Condition.matches` is the fingerprint of its source, followed by this program. */
export const CONDITION_PROGRAM: ReplicatedProgram<Expression> = new ReplicatedProgram(
  EXPRESSION,
  CONDITION_BYTES_MAX,
);

/**
 * Whether a condition is true for a row. It is not for a key without a value.
 *
 * @param program of {@link CONDITION_PROGRAM}
 * @param nowMs the time of `NOW()`, in milliseconds since 1970
 * @param version of the commands, which selects the meaning
 * @throws ProgramError, CostError, MismatchError
 */
export function matchesCondition(
  program: Uint8Array,
  row: Row | undefined,
  nowMs: number,
  budget: WorkBudget,
  version: number,
): boolean {
  const { body, steps } = CONDITION_PROGRAM.decode(program);
  budget.charge(steps);
  if (row === undefined) return false;
  const fields = new FieldList(version);
  const test = new Compiler(fields, { checks: 'change' }).test(body);
  const view = new RowView(fields);
  view.nowMs = nowMs;
  try {
    view.load(row);
    return test(view) === true;
  } finally {
    budget.charge(view.budget.take());
  }
}
