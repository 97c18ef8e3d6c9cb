import { utf8 } from '@holdfast/io';
import {
  type DeleteOperation,
  type Exact,
  keepExpiry,
  type OperationWithout,
  type PutOperation,
  type RequestedCheck,
  type RequestedStep,
  type TransactionOperation,
  type TransactionRequest,
} from '@holdfast/transport';
import { Condition, KEEP_TTL, OpKind } from '@holdfast/wire';
import type { RowWrite } from '../change/row-writes.ts';

/**
 * One operation that applies all writes if none of their rows has changed since it was read, and otherwise none.
 *
 * @param writes at least one
 */
export function toOperation(
  writes: readonly RowWrite[],
): OperationWithout<'keyspace', Exact<PutOperation | DeleteOperation | TransactionOperation>> {
  const [first] = writes;
  if (writes.length === 1) {
    const { condition, revision } = toCheck(first);
    const write = { ...toPlainWrite(first), condition, revision };
    return write.kind === OpKind.put && first.kind === 'update'
      ? { ...write, ...keepLifetime(first) }
      : write;
  }
  return { kind: OpKind.transaction, key: first.key, transaction: toTransaction(writes) };
}

/** As {@link toOperation}, for any number of writes. */
export function toTransaction(writes: readonly RowWrite[]): TransactionRequest {
  return { checks: writes.map(toCheck), success: writes.map(toStep), failure: [] };
}

/** The options of a put that keep the expiry or the lease of a row. Its condition must guarantee that the row is unchanged. */
function keepLifetime({
  expiresAtMs,
  lease,
}: Pick<RowWrite, 'expiresAtMs' | 'lease'>): Pick<PutOperation, 'ttlMs' | 'patchFlags'> {
  return lease === undefined ? { ttlMs: keepExpiry(expiresAtMs) } : { patchFlags: KEEP_TTL };
}

export function toCheck({ kind, key, revision }: RowWrite): Omit<RequestedCheck, 'keyspace'> {
  return kind === 'insert'
    ? { key, condition: Condition.absent }
    : { key, condition: Condition.revisionEquals, revision };
}

function toPlainWrite({ kind, key, document, contentType, ttlMs }: RowWrite) {
  return kind === 'delete'
    ? { kind: OpKind.delete, key }
    : { kind: OpKind.put, key, value: document, contentType: utf8(contentType), ttlMs };
}

/** The step of a transaction for a write. */
export function toStep(write: RowWrite): RequestedStep {
  const step = toPlainWrite(write);
  if (write.kind !== 'update') return step;
  // Keeping an expiry turns the put into a patch, so that is requested only where there is one.
  return write.expiresAtMs === 0 && write.lease === undefined
    ? { ...step, ttlMs: 'never' }
    : { ...step, patchFlags: KEEP_TTL };
}
