import { type ChangePlan, planChange } from '../change/change-plan.ts';
import type { ParsedQuery } from '../language/ast.ts';
import type { Bindings } from '../language/expression-parser.ts';
import { parseQuery } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { planJoin } from './join-plan.ts';
import { planSelect, type SelectPlan } from './select-plan.ts';
import { planTable, type TableBindings } from './table-plan.ts';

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
export function planStatement(
  text: string,
  givens: Bindings & { readonly join?: TableBindings | undefined },
): PlannedStatement {
  const parsed = parseQuery(text, givens);
  const { explain, unusedParameter, statement, subqueries } = parsed;
  if (statement.kind !== 'join' || givens.join === undefined || subqueries.length > 0)
    return planParsed(text, parsed);
  const join = planJoin(text, statement);
  const table = planTable(text, join, givens.join);
  const plan = { ...table, steps: join.result.steps + table.steps };
  return { explain, unusedParameter, kind: 'select', plan, assignments: [], removals: [] };
}

/** Whether a SELECT is more, or less, than one query to the ranges of one keyspace. */
export function isCompound({ statement, subqueries }: ParsedQuery): boolean {
  return statement.kind === 'join' || subqueries.length > 0;
}

/** The second half of {@link planStatement}. @throws QueryError */
export function planParsed(
  text: string,
  { explain, unusedParameter, statement, subqueries }: ParsedQuery,
): PlannedStatement {
  if (statement.kind === 'join' || subqueries.length > 0)
    throw new QueryError(text, 0, 'here, a SELECT reads exactly one keyspace, without joins and subqueries');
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
