import { type ChangePlan, planChange } from '../change/change-plan.ts';
import type { ParsedQuery } from '../language/ast.ts';
import type { Bindings } from '../language/expression-parser.ts';
import { parseQuery } from '../language/parse-query.ts';
import { planSelect, type SelectPlan } from './select-plan.ts';

export type StatementKind = 'select' | 'insert' | 'update' | 'delete';

/** A parsed and planned statement. */
export interface PlannedStatement extends Omit<ChangePlan, 'plan'> {
  readonly explain: ParsedQuery['explain'];
  readonly unusedParameter: ParsedQuery['unusedParameter'];
  readonly kind: StatementKind;
  /** For changes: the query for the affected rows, with the input of `buildNewDocument`. */
  readonly plan: SelectPlan;
}

/**
 * Every place plans a statement itself, from the same text and values.
 *
 * @throws QueryError
 */
export function planStatement(text: string, givens: Bindings): PlannedStatement {
  return planParsed(text, parseQuery(text, givens));
}

/** The second half of {@link planStatement}. @throws QueryError */
export function planParsed(
  text: string,
  { explain, unusedParameter, statement }: ParsedQuery,
): PlannedStatement {
  const { kind } = statement;
  if (kind === 'select')
    return {
      explain,
      unusedParameter,
      kind,
      plan: planSelect(text, statement),
      assignments: [],
      removals: [],
    };
  return { explain, unusedParameter, kind, ...planChange(text, statement) };
}
