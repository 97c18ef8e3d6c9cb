import { type Change, type Expression, type FieldChanges, KEY_BYTES, LEASE_ID } from '@holdfast/expression';
import type { ChangeStatement, SelectItem } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { FAILURE } from '../plan/change-query.ts';
import { planSelect, type RowsPlan } from '../plan/select-plan.ts';
import { Insertion } from './insertion.ts';
import { Returning } from './returning.ts';

/**
 * A change as a query for its rows. Each result has the revision of the row, so that the write can require it, and for an
 * UPDATE the new values, computed from the version that was read. An INSERT finds the rows that have its keys.
 */
export interface ChangePlan extends FieldChanges {
  readonly plan: RowsPlan;
  readonly insertion?: Insertion | undefined;
  /** What the ranges can evaluate. The general plan of an `INSERT` that updates nothing needs none, because its conflicts do not recur. */
  readonly change?: Change | undefined;
  readonly returning?: Returning | undefined;
  /** The statement has no meaning as separate writes, so it cannot run in batches. */
  readonly mustBeAtomic?: boolean;
}

const KEY: SelectItem = { name: '_key', expression: { kind: 'column', at: 0, name: KEY_BYTES } };
const LEASE: SelectItem = { name: 'lease', expression: { kind: 'column', at: 0, name: LEASE_ID } };
const column = (name: '_revision' | '_content_type' | '_expires_at'): SelectItem => ({
  name,
  expression: { kind: 'column', at: 0, name },
});
const DOCUMENT: SelectItem = { name: '_value', expression: { kind: 'path', at: 0, path: [] } };

/** Without the `change` of an INSERT. @throws QueryError for an aggregate, and for the errors of {@link Insertion} and {@link Returning}; CostError */
export function planChange(text: string, statement: ChangeStatement): ChangePlan {
  const { kind, keyspace } = statement;
  const { assignments = [], removals = [] } = kind === 'update' ? statement : {};
  const insertion = kind === 'insert' ? Insertion.plan(text, statement) : undefined;
  const returning = statement.returning && Returning.plan(text, statement.returning, kind);
  const {
    where,
    orderBy = [],
    limit,
  } = kind === 'insert' ? { where: hasKeyAmong(insertion?.parts.keys) } : statement;
  const values = assignments.map(({ value }, i): SelectItem => ({
    name: `$${i}`,
    expression: value,
    isAssigned: true,
  }));
  const readsDocument =
    kind === 'insert'
      ? typeof statement.onConflict === 'object' && statement.target === 'key'
      : kind === 'update' || returning?.readsDocument;
  const items = [
    KEY,
    FAILURE,
    column('_revision'),
    ...(kind === 'delete' && returning === undefined ? [] : [column('_content_type'), column('_expires_at')]),
    ...(kind !== 'delete' && readsDocument === true ? [LEASE] : []),
    ...(readsDocument === true ? [DOCUMENT] : []),
    ...values,
  ];
  const select = planSelect(text, {
    kind: 'select',
    keyspace,
    distinct: false,
    items,
    where,
    groupBy: [],
    having: undefined,
    orderBy,
    limit,
    offset: 0,
  });
  if (select.kind === 'groups') throw new QueryError(text, 0, 'rows are changed one by one: no aggregates');
  return {
    plan: { ...select, steps: select.steps + (insertion?.steps ?? 0) + (returning?.steps ?? 0) },
    assignments: assignments.map(({ path }) => path),
    removals,
    insertion,
    returning,
    change: kind === 'insert' ? undefined : { kind, where, orderBy: select.orderBy, assignments, removals },
    mustBeAtomic: insertion !== undefined || returning !== undefined || limit !== undefined,
  };
}

/** The query for the rows that an INSERT may conflict with in a unique index. It reads like a SELECT, so no row can fail it. @throws CostError */
export function planHolderQuery(text: string, keyspace: string, index: string, where: Expression): RowsPlan {
  const items = [KEY, column('_revision'), column('_content_type'), column('_expires_at'), LEASE, DOCUMENT];
  const clauses = {
    distinct: false,
    groupBy: [],
    having: undefined,
    orderBy: [],
    limit: undefined,
    offset: 0,
  };
  return { ...(planSelect(text, { kind: 'select', keyspace, items, where, ...clauses }) as RowsPlan), index };
}

function hasKeyAmong(items: readonly Expression[] = []): Expression {
  return { kind: 'in', at: 0, operand: { kind: 'column', at: 0, name: '_key' }, items };
}
