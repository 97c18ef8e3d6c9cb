import { type Change, isAmong, KEY_WRITE_ROWS_MAX, MUST_MATCH } from '@holdfast/expression';
import { EMPTY_BYTES } from '@holdfast/io';
import type { TransactionRequest } from '@holdfast/transport';
import { TRANSACTION_BYTES_MAX } from '@holdfast/wire';
import type { ChangedKeys } from '../change/changed-keys.ts';
import { NO_UPDATE } from '../change/insertion.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import { buildWrites, type RowWrite } from '../change/row-writes.ts';
import { toEvaluatedTransaction } from './evaluated-write.ts';
import { checkDeadline, type RequestScope } from './keyspace-reader.ts';
import type { GrantedRows } from './statement.ts';
import { toTransaction } from './write-operation.ts';

// The key plan of a change: one transaction on the keys that it names, without a read before it (ADR 0173). Whatever is not a plain
// success is left to the general plan, so both plans have the same errors.

/** Whether the key plan would do what the general plan does. */
export function takesKeyPlan(
  { request, plans }: RequestScope,
  { plan, returning, insertion }: PlannedStatement,
  { keys }: ChangedKeys,
  rows: GrantedRows,
): boolean {
  const { writable = rows.keys } = rows;
  if (plans === 'general' || keys.length > Math.min(KEY_WRITE_ROWS_MAX, plan.limit ?? Infinity)) return false;
  if (insertion?.hasRepeatedKey === true) return false;
  // RETURNING is computed after the write, and must not fail then. Only a record limits the documents of several rows.
  if (
    returning !== undefined &&
    (!returning.onlyCopies || (keys.length > 1 && request.idempotencyKey === undefined))
  )
    return false;
  return (keys.length === 1 || plan.orderBy.length === 0) && keys.every((key) => isAmong(key, writable));
}

/** Undefined if replicas cannot evaluate the statement, or if a new row is invalid. @throws HoldfastError at the deadline */
export async function buildKeyWrite(
  scope: RequestScope,
  planned: PlannedStatement,
  { keys, where }: ChangedKeys,
): Promise<TransactionRequest | undefined> {
  const { insertion, returning } = planned;
  const mustBeAbsent = insertion?.onConflict === 'fail';
  // Its documents depend on no stored row, so the replicas need not compute them, unless the record has to keep them.
  if (mustBeAbsent && returning === undefined) return buildInserts(scope, planned);
  // Without the keys, the program does not grow with their number.
  const change: Change | undefined =
    insertion === undefined
      ? planned.change && { ...planned.change, where }
      : (planned.change ?? insertion.toUpsert(NO_UPDATE));
  const guard = mustBeAbsent ? MUST_MATCH : EMPTY_BYTES;
  return toEvaluatedTransaction(
    { ...planned, change },
    keys.map((key) => ({ key, guard })),
  );
}

async function buildInserts(
  scope: RequestScope,
  planned: PlannedStatement,
): Promise<TransactionRequest | undefined> {
  const context = {
    pacing: scope.pacing,
    permitWrite: () => true,
    checkDeadline: () => checkDeadline(scope),
  };
  const writes: RowWrite[] = [];
  let bytes = 0;
  for await (const write of buildWrites(planned, [], context)) {
    if ('error' in write || (bytes += write.document.length) > TRANSACTION_BYTES_MAX) return undefined;
    writes.push(write);
  }
  return toTransaction(writes);
}
