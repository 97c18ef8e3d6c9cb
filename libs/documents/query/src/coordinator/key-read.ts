import { CostError, isAmong, type Row } from '@holdfast/expression';
import { Consistency } from '@holdfast/wire';
import { type Evaluated, evaluateFetched, isSortedByKey } from '../execute/fetched-rows.ts';
import type { ParsedQuery } from '../language/ast.ts';
import type { SentStatement } from '../message/query-request.ts';
import { deriveConstraints, isEmpty } from '../plan/constraints.ts';
import { explainGets } from '../plan/explain.ts';
import { findNamedKeys } from '../plan/named-keys.ts';
import type { RowsPlan } from '../plan/select-plan.ts';
import type { KeyspaceReader, RequestScope } from './keyspace-reader.ts';
import { NamedRows } from './named-rows.ts';
import { REQUEST_READS } from './read-meter.ts';
import { choosePageRows, type StatementPage } from './statement.ts';

/** A get returns the whole value. For more keys, it is cheaper to filter and project in the ranges. */
const GET_KEYS_MAX = 16;

/** A SELECT that reads the rows that it names with gets, and evaluates them here (ADR 0142). */
export interface KeyRead extends SentStatement {
  readonly plan: RowsPlan;
  /** In order, and all visible to the caller. */
  readonly named: readonly Uint8Array[];
}

/** For the first page of a statement. Undefined if it needs the general plan. */
export function planKeyRead(
  { request, plans, transaction }: RequestScope,
  statement: SentStatement,
): KeyRead | undefined {
  const { plan, keys, call } = statement;
  if (plans === 'general' || transaction?.takesKeyPlans === false || plan.kind !== 'rows' || plan.limit === 0)
    return undefined;
  const all = findNamedKeys(plan.where);
  // A full page has a cursor.
  if (all === undefined || all.length > GET_KEYS_MAX || all.length >= choosePageRows(request))
    return undefined;
  const constraints = plan.where?.kind === 'and' ? deriveConstraints(plan.where) : undefined;
  if (constraints !== undefined && isEmpty(constraints)) return undefined;
  const named = all.filter((key) => isAmong(key, keys) && isAmong(key, constraints?.keys));
  // Replicas that lag behind each other have to agree on a revision that all have closed.
  const isWeak = (request.consistency ?? Consistency.strong) !== Consistency.strong;
  return named.length === 0 || (isWeak && named.length > 1) ? undefined : { plan, keys, call, named };
}

/** The only page of the result. Undefined if it exceeds a limit, which the general plan then pages or reports. */
export async function readKeys(
  scope: RequestScope,
  reader: KeyspaceReader,
  read: KeyRead,
  explain: ParsedQuery['explain'],
): Promise<StatementPage | undefined> {
  const { plan, named } = read;
  const { transaction, request } = scope;
  // As for the general plan, so that the choice of the plan does not change the charge.
  scope.reads.charge(REQUEST_READS);
  const own = transaction && (await NamedRows.read(scope, transaction, reader, plan, named));
  const { rows: found, revision } = own ?? (await reader.getRows(named, request.revision ?? 0));
  const explained = explain === 'no' ? undefined : explainGets(plan, named.length, isSortedByKey(plan));
  if (explain === 'plan') return { rows: [], revision, plan: explained };
  const evaluated = await evaluate(
    scope,
    read,
    found.filter((row) => row !== undefined),
  );
  if (evaluated === undefined) return undefined;
  own?.checkResult(plan);
  const { rows, work } = evaluated;
  return {
    rows: rows.map(({ text }) => text),
    revision,
    plan: explained && {
      ...explained,
      actual: { entries: 0, rows: work.rows, bytes: work.bytes, given: rows.length },
    },
  };
}

async function evaluate(
  scope: RequestScope,
  read: KeyRead,
  rows: readonly Row[],
): Promise<Evaluated | undefined> {
  try {
    const evaluated = await evaluateFetched(read, rows, scope.pacing);
    if (evaluated?.warning !== undefined) scope.warn(evaluated.warning);
    return evaluated;
  } catch (error) {
    if (error instanceof CostError) return undefined;
    throw error;
  }
}
