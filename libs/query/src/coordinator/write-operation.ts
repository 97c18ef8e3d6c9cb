import { utf8 } from '@holdfast/io';
import { keepExpiry, type Operation, type RequestedCheck, type RequestedStep } from '@holdfast/transport';
import { Condition, KEEP_TTL, OpKind } from '@holdfast/wire';
import type { RowWrite } from '../change/row-writes.ts';

/**
 * One operation that applies all writes if none of their rows has changed since it was read, and otherwise none.
 *
 * @param writes at least one
 */
export function toOperation(writes: readonly RowWrite[]): Omit<Operation, 'keyspace'> {
  const [first] = writes;
  if (writes.length === 1) {
    // The condition guarantees that this is still the expiry of the row.
    const ttlMs = first.kind === 'update' ? keepExpiry(first.expiresAtMs) : undefined;
    return { ...toCheck(first), ...toPlainWrite(first), ttlMs };
  }
  const transaction = { checks: writes.map(toCheck), success: writes.map(toStep), failure: [] };
  return { kind: OpKind.transaction, key: first.key, transaction };
}

function toCheck({ kind, key, revision }: RowWrite): Omit<RequestedCheck, 'keyspace'> {
  return kind === 'insert'
    ? { key, condition: Condition.absent }
    : { key, condition: Condition.revisionEquals, revision };
}

function toPlainWrite({ kind, key, document, contentType }: RowWrite) {
  return kind === 'delete'
    ? { kind: OpKind.delete, key }
    : { kind: OpKind.put, key, value: document, contentType: utf8(contentType) };
}

/** The step of a transaction for a write. An inserted row gets the default time to live of its keyspace. */
export function toStep(write: RowWrite): RequestedStep {
  const step = toPlainWrite(write);
  if (write.kind !== 'update') return step;
  // Clusters before version 3 cannot keep an expiry in a transaction, so that is requested only where there is one.
  return write.expiresAtMs === 0 ? { ...step, ttlMs: 'never' } : { ...step, patchFlags: KEEP_TTL };
}
