import { CostError, isAmong, MismatchError } from '@holdfast/expression';
import { decodeUtf8, equalBytes, formatKey, type Revision } from '@holdfast/io';
import {
  HoldfastError,
  type OperationRecord,
  OpKind,
  readFailedStep,
  readTransactionAnswer,
  type StepResult,
  type UniqueValueConflict,
} from '@holdfast/wire';
import { type RowFailure, type RowWrite, toRowError } from '../change/row-writes.ts';
import { isEvaluatedResult } from './evaluated-write.ts';
import { type ChangedRows, FAILED_ROWS_MAX, type FailedRow, type GrantedRows } from './statement.ts';

/** The outcome of one transaction, which every repetition of its request gets too. */
export interface ChangeResult {
  readonly revision: Revision;
  readonly changes: ChangedRows;
  /** Those of RETURNING. */
  readonly rows: readonly string[];
}

export function changedAll(changed: number, revision: number, rows: readonly string[]): ChangeResult {
  return {
    revision: revision as Revision,
    changes: { changed, failed: 0, failures: [], atomic: true },
    rows,
  };
}

/** An error that has occurred while the result of an applied statement was computed. */
export function asApplied(error: unknown, changed: number): unknown {
  if (!(error instanceof HoldfastError || error instanceof CostError || error instanceof MismatchError))
    return error;
  const { code, outcome, detail, retryable } = toRowError(error);
  if (outcome === 'applied') return error;
  return new HoldfastError(code, {
    detail: `the statement has changed ${changed} rows, but could not return them: ${detail ?? code}`,
    outcome: 'applied',
    retryable,
    cause: error,
  });
}

/** The row that has caused the error of a transaction; all of them if the error does not tell. */
export function blame(writes: readonly RowWrite[], cause: HoldfastError): readonly RowFailure[] {
  const { code, conflict, detail: reason = cause.message } = cause;
  const step = readFailedStep(cause);
  const failed = step && writes.at(step.position);
  if (failed !== undefined)
    return [
      { key: failed.key, error: new HoldfastError(code, { detail: step?.reason ?? reason, conflict }) },
    ];
  const rejectedKey = writes.length === 1 ? writes[0].key : conflict?.rejectedKey;
  const rejected = rejectedKey && writes.find(({ key }) => equalBytes(key, rejectedKey));
  if (rejected !== undefined) return [{ key: rejected.key, error: cause }];
  const detail = `the transaction of all ${writes.length} rows has failed: ${reason}`;
  const error = new HoldfastError(code, { detail, conflict });
  return writes.map(({ key }) => ({ key, error }));
}

/** The result of a transaction that has changed nothing, because of these rows if there are any. */
export function unchanged(
  revision: Revision,
  failures: readonly RowFailure[],
  readable: GrantedRows['keys'],
): ChangeResult {
  const described = failures.slice(0, FAILED_ROWS_MAX).map(({ key, error }) => ({
    key: formatKey(key),
    code: error.code,
    detail: error.detail ?? error.info.title,
    ...(error.conflict && { conflict: describeConflict(error.conflict, readable) }),
  }));
  return {
    revision,
    changes: { changed: 0, failed: failures.length, failures: described, atomic: true },
    rows: [],
  };
}

function describeConflict(
  { index, keyspace, key }: UniqueValueConflict,
  readable: GrantedRows['keys'],
): NonNullable<FailedRow['conflict']> {
  const text = key !== undefined && isAmong(key, readable) ? decodeUtf8(key) : undefined;
  return { index, keyspace, ...(text !== undefined && { key: text }) };
}

/** The number of rows that a recorded attempt has changed; undefined if it was not applied. @throws HoldfastError `HF_COMPACTED` */
export function countChanged({
  kind,
  refusal,
  succeeded,
  payload,
  revision,
}: OperationRecord): number | undefined {
  if (refusal !== undefined) return undefined;
  if (kind !== OpKind.transaction) return 1;
  if (!succeeded) return undefined;
  if (payload.length === 0) {
    const detail = `the statement was applied at the revision ${revision}, but the rows of RETURNING are no longer available`;
    throw new HoldfastError('HF_COMPACTED', { detail, outcome: 'applied' });
  }
  return countResults(readTransactionAnswer(payload).results);
}

/** The number of rows that the steps of a transaction have changed. */
export function countResults(results: readonly StepResult[]): number {
  return (results.some(isEvaluatedResult) ? results.filter(({ found }) => found) : results).length;
}
