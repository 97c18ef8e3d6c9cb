import { type DeleteStatement, KEY_BYTES, type SelectItem, type UpdateStatement } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import type { FieldChanges } from './row-change.ts';
import { planSelect, type RowsPlan } from '../plan/select-plan.ts';

/**
 * An UPDATE or DELETE as a query for its rows. Each result has the revision of the row, so that the write can require
 * it, and the new values, computed from the version that was read.
 */
export interface ChangePlan extends FieldChanges {
  readonly plan: RowsPlan;
}

const KEY: SelectItem = { name: 'key', expression: { kind: 'column', at: 0, name: KEY_BYTES } };
const column = (name: 'revision' | 'content_type' | 'expires_at'): SelectItem => ({
  name,
  expression: { kind: 'column', at: 0, name },
});
const DOCUMENT: SelectItem = { name: 'value', expression: { kind: 'path', at: 0, path: [] } };

/** @throws QueryError for an aggregate */
export function planChange(text: string, statement: UpdateStatement | DeleteStatement): ChangePlan {
  const { keyspace, where } = statement;
  const assignments = statement.kind === 'update' ? statement.assignments : [];
  const values = assignments.map(({ value }, i): SelectItem => ({
    name: `$${i}`,
    expression: value,
    isAssigned: true,
  }));
  const items = [
    KEY,
    column('revision'),
    ...(statement.kind === 'update'
      ? [column('content_type'), column('expires_at'), DOCUMENT, ...values]
      : []),
  ];
  const select = planSelect(text, {
    kind: 'select',
    keyspace,
    distinct: false,
    items,
    where,
    groupBy: [],
    having: undefined,
    orderBy: [],
    limit: undefined,
    offset: 0,
  });
  if (select.kind === 'groups') throw new QueryError(text, 0, 'rows are changed one by one: no aggregates');
  const removals = statement.kind === 'update' ? statement.removals : [];
  return { plan: select, assignments: assignments.map(({ path }) => path), removals };
}
