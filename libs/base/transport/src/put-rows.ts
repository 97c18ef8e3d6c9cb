import { formatKey } from '@holdfast/io';
import { badRequest, describeRow, listRows, OpKind, type RowBlockBuilder } from '@holdfast/wire';
import type { PutRowsOperation, TransactionOperation } from './operation.ts';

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
  const success = listRows(value).map((row) => ({ kind: OpKind.put, ...row, ttlMs, omitsResult: true }));
  const checks = condition === undefined ? [] : success.map(({ key }) => ({ key, condition }));
  const transaction = { checks, success, failure: [] };
  return { ...common, kind: OpKind.transaction, key: success[0].key, transaction };
}
