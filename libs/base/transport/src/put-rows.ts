import { EMPTY_BYTES, compareBytes, equalBytes, formatKey } from '@holdfast/io';
import {
  badRequest,
  Condition,
  describeRow,
  expandBlock,
  findResultStep,
  joinResult,
  OpKind,
  RowBlockBuilder,
  splitResult,
} from '@holdfast/wire';
import type { PutRowsOperation, RequestedCheck, RequestedStep, TransactionOperation } from './operation.ts';

/** About what a row needs in a block besides its key and its value, in bytes. */
const ROW_BYTES = 40;

/** An empty builder with room for these rows. @internal */
export function createBlockBuilder(rows: readonly Pick<RequestedStep, 'key' | 'value'>[]): RowBlockBuilder {
  return new RowBlockBuilder(
    rows.reduce((sum, { key, value }) => sum + ROW_BYTES + key.length + (value?.length ?? 0), 0),
  );
}

export type RowsFields = Omit<PutRowsOperation, 'kind' | 'key' | 'value'>;

/**
 * The operation that writes at least one row, all or none.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` if two rows have the same key
 * @internal
 */
export function toPutRows(
  rows: RowBlockBuilder,
  fields: RowsFields,
): PutRowsOperation | TransactionOperation {
  const { block, lastKey, repeatedKey } = rows.finish();
  if (repeatedKey !== undefined)
    throw badRequest(`the request has ${describeRow(formatKey(repeatedKey))} twice`);
  const operation = { ...fields, kind: OpKind.putRows, key: lastKey, value: block };
  return rows.isWithinLimits ? operation : toRowsTransaction(operation);
}

/** The transaction that a block stands for. @internal */
export function toRowsTransaction({
  value,
  condition,
  ttlMs,
  ...common
}: PutRowsOperation): TransactionOperation {
  const parts = splitResult(value, common.isStatement === true);
  const block = { ...parts, key: common.key, condition: condition ?? Condition.none };
  const transaction = expandBlock(block, undefined, ttlMs);
  return { ...common, kind: OpKind.transaction, key: transaction.success[0].key, transaction };
}

/**
 * The block for a transaction of a statement that replaces or deletes rows at their revisions. Its response has no results for the
 * rows. Undefined if the transaction does anything else, or is too large.
 *
 * @internal
 */
export function toChangedRows({
  transaction,
  ...common
}: TransactionOperation): PutRowsOperation | undefined {
  const { checks, success, failure } = transaction;
  const result = findResultStep(transaction);
  if (result?.value === undefined || checks.length === 0 || checks.length !== success.length - 1)
    return undefined;
  if (failure.length > 0 || !checks.every((check, i) => isChangedRow(check, success[i]))) return undefined;
  const rows = createBlockBuilder(success);
  for (const [i, { revision }] of checks.entries())
    rows.add(success[i].key, success[i].contentType ?? EMPTY_BYTES, success[i].value, revision);
  const { block, lastKey } = rows.finish();
  if (!rows.isWithinLimits || compareBytes(lastKey, result.key) > 0) return undefined;
  const value = joinResult(result.value, block);
  return {
    ...common,
    kind: OpKind.putRows,
    key: result.key,
    value,
    condition: Condition.revisionEquals,
    ttlMs: 'never',
  };
}

function isChangedRow({ key, condition, retryOf }: RequestedCheck, step: RequestedStep): boolean {
  const { kind, ttlMs, patchFlags, lease, keyspace } = step;
  if ((patchFlags ?? lease ?? keyspace) !== undefined) return false;
  const isPlain = kind === OpKind.delete || (kind === OpKind.put && ttlMs === 'never');
  return (
    isPlain && condition === Condition.revisionEquals && retryOf === undefined && equalBytes(key, step.key)
  );
}
