import { assert } from '@holdfast/io';
import { type ChangePlan, planChange } from '../change/change-plan.ts';
import type { ParsedQuery, Statement } from '../language/ast.ts';
import { planSelect, type SelectPlan } from '../plan/select-plan.ts';

export type StatementKind = 'select' | 'insert' | 'update' | 'delete';

/** A bound and planned statement. */
export interface PlannedStatement extends Omit<ChangePlan, 'plan'> {
  readonly kind: StatementKind;
  /** For changes: the query for the affected rows, with the input of `buildNewDocument`. */
  readonly plan: SelectPlan;
}

/** Whether a SELECT is more, or less, than one query to the ranges of one keyspace. */
export function isCompound({ statement, subqueries }: ParsedQuery): boolean {
  return statement.kind === 'join' || subqueries.length > 0;
}

/** @param text for the positions of errors @throws QueryError, CostError */
export function planStatement(text: string, statement: Statement): PlannedStatement {
  return completePlan(planGenerically(text, statement));
}

/** What the calls of a prepared statement have in common. @throws QueryError, CostError */
export function planGenerically(text: string, statement: Statement): PlannedStatement {
  const { kind } = statement;
  assert(kind !== 'join', 'a join has a plan for each of its keyspaces');
  if (kind === 'select') return { kind, plan: planSelect(text, statement), assignments: [], removals: [] };
  return { kind, ...planChange(text, statement) };
}

/** Adds the `change` of an INSERT, which has its keys as texts and so cannot have placeholders for them. */
export function completePlan(planned: PlannedStatement): PlannedStatement {
  return planned.insertion === undefined ? planned : { ...planned, change: planned.insertion.change };
}
