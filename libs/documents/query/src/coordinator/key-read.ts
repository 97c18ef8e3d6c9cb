import { CostError, isAmong, type Row } from '@holdfast/expression';
import { keyText, type Revision } from '@holdfast/io';
import type { OpResult } from '@holdfast/transport';
import { Consistency } from '@holdfast/wire';
import { evaluateFetched, isSortedByKey } from '../execute/fetched-rows.ts';
import type { ParsedQuery } from '../language/ast.ts';
import type { SentStatement } from '../message/query-request.ts';
import { deriveConstraints, isEmpty } from '../plan/constraints.ts';
import { explainGets } from '../plan/explain.ts';
import { findNamedKeys } from '../plan/named-keys.ts';
import type { RowsPlan } from '../plan/select-plan.ts';
import type { KeyspaceReader, RequestScope } from './keyspace-reader.ts';
import { countReads } from './result-page.ts';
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
  if (plans === 'general' || transaction !== undefined || plan.kind !== 'rows' || plan.limit === 0)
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
  const { results, revision } = await getAtOneRevision(reader, named, scope.request.revision ?? 0);
  if (explain === 'plan')
    return { rows: [], revision, plan: explainGets(plan, named.length, isSortedByKey(plan)) };
  const fetched = results.flatMap((result, i) => (result.found ? toRow(named[i], result) : []));
  try {
    const evaluated = await evaluateFetched(read, fetched, scope.pacing);
    if (evaluated === undefined) return undefined;
    const { rows, warning, work } = evaluated;
    if (warning !== undefined) scope.warn(warning);
    const actual = { entries: 0, rows: work.rows, bytes: work.bytes, given: rows.length };
    return {
      rows: rows.map(({ text }) => text),
      revision,
      reads: Math.floor(countReads(work)),
      plan:
        explain === 'no' ? undefined : { ...explainGets(plan, named.length, isSortedByKey(plan)), actual },
    };
  } catch (error) {
    if (error instanceof CostError) return undefined;
    throw error;
  }
}

/**
 * Each leader chooses a snapshot that includes all writes that it has acknowledged. A value is the same from its own revision up to
 * its snapshot, so the earliest snapshot usually serves all keys. Otherwise the latest one does, at which the others are read again.
 *
 * @param at 0 = the latest revision
 */
async function getAtOneRevision(
  reader: KeyspaceReader,
  keys: readonly Uint8Array[],
  at: number,
): Promise<{ readonly results: readonly OpResult[]; readonly revision: Revision }> {
  const results =
    keys.length === 1
      ? [await reader.get(keys[0], at)]
      : await Promise.all(keys.map((key) => reader.get(key, at)));
  const snapshots = results.map(({ snapshot }) => snapshot as Revision);
  const earliest = Math.min(...snapshots) as Revision;
  if (results.every(({ found, revision }, i) => snapshots[i] === earliest || (found && revision <= earliest)))
    return { results, revision: earliest };
  const latest = Math.max(...snapshots) as Revision;
  const again = results.map(async (result, i) =>
    snapshots[i] === latest ? result : reader.get(keys[i], latest),
  );
  return { results: await Promise.all(again), revision: latest };
}

function toRow(key: Uint8Array, { revision, contentType, expiresAtMs, lease, value }: OpResult): Row {
  return {
    key,
    revision,
    contentType: keyText(contentType),
    expiresAtMs,
    lease,
    bytes: value,
    start: 0,
    end: value.length,
    epoch: 0,
  };
}
