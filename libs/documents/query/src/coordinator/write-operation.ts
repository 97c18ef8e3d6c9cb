import { utf8 } from '@holdfast/io';
import type { RequestedCheck, RequestedStep, TransactionRequest } from '@holdfast/transport';
import { Condition, KEEP_TTL, OpKind } from '@holdfast/wire';
import type { RowWrite } from '../change/row-writes.ts';

/** Applies all writes if none of their rows has changed since it was read, and otherwise none. */
export function toTransaction(writes: readonly RowWrite[]): TransactionRequest {
  return { checks: writes.map(toCheck), success: writes.map(toStep), failure: [] };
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
