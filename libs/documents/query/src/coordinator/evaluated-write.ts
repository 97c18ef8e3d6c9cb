import { EMPTY_BYTES, keyText } from '@holdfast/io';
import type { Exact, OperationWithout, RequestedStep, TransactionOperation } from '@holdfast/transport';
import { encodeStatementStep, OpKind, PatchFlag, type StepResult } from '@holdfast/wire';
import type { RowWrite } from '../change/row-writes.ts';
import { encodeLoggedStatement } from '../patch/row-filter.ts';
import { PATCHING_STATEMENT_BYTES_MAX } from '../patch/statement-patch.ts';
import type { PlannedStatement } from '../plan/plan-statement.ts';
import type { StatementRequest } from './statement.ts';

/** A row that the range evaluates a statement for. See `StatementStep` for the guard. */
export interface GuardedKey {
  readonly key: Uint8Array;
  readonly guard: Uint8Array;
}

/**
 * A transaction in which the ranges evaluate a change for these rows, so that it does not depend on their revisions. Undefined if they
 * cannot, and for an `INSERT` that updates nothing, whose conflicts do not recur.
 *
 * @param rows at least one
 */
export function toEvaluatedOperation(
  { text, parameters }: StatementRequest,
  { planned, nowMs }: { readonly planned: PlannedStatement; readonly nowMs: number },
  rows: readonly GuardedKey[],
): OperationWithout<'keyspace', Exact<TransactionOperation>> | undefined {
  const { kind, insertion, returning } = planned;
  if (typeof insertion?.onConflict === 'string' || insertion?.hasSource === true) return undefined;
  const sent = { text, parameters, nowMs, keys: undefined };
  const statement = encodeLoggedStatement(sent, PATCHING_STATEMENT_BYTES_MAX);
  if (statement === undefined) return undefined;
  const returned = kind === 'delete' ? PatchFlag.returnsOld : PatchFlag.returnsNew;
  const patchFlags = PatchFlag.statement | PatchFlag.keepsExpiry | (returning === undefined ? 0 : returned);
  const success = rows.map(({ key, guard }, i): RequestedStep => {
    const value = encodeStatementStep({ guard, statement: i === 0 ? statement : EMPTY_BYTES });
    return { kind: OpKind.put, key, value, patchFlags };
  });
  return { kind: OpKind.transaction, key: rows[0].key, transaction: { checks: [], success, failure: [] } };
}

/** Such a step has a content type or a value in its result, also if it has changed nothing. A put and a deletion have neither. */
export function isEvaluatedResult({ contentType, value }: StepResult): boolean {
  return contentType.length + value.length > 0;
}

/** What such a transaction has written. The documents are there only for a statement with `RETURNING`. */
export function listEvaluatedWrites(
  planned: readonly RowWrite[],
  results: readonly StepResult[],
): readonly RowWrite[] {
  return results.flatMap(({ found, value: document, contentType, expiresAtMs, lease, revision }, i) =>
    found ? { ...planned[i], document, contentType: keyText(contentType), expiresAtMs, lease, revision } : [],
  );
}
