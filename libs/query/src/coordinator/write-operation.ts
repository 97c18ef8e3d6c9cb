import { utf8 } from '@holdfast/io';
import { keepExpiry, type Operation, type RequestedCheck, type RequestedStep } from '@holdfast/transport';
import { Condition, HoldfastError, OpKind } from '@holdfast/wire';
import type { RowWrite } from '../change/row-writes.ts';

/**
 * One operation that applies all writes if none of their rows has changed since it was read, and otherwise none.
 *
 * @param writes at least one
 * @returns undefined when a transaction cannot express them
 */
export function toOperation(writes: readonly RowWrite[]): Omit<Operation, 'keyspace'> | undefined {
  const [first] = writes;
  if (writes.length === 1) {
    // The condition guarantees that this is still the expiry of the row.
    const ttlMs = first.kind === 'update' ? keepExpiry(first.expiresAtMs) : undefined;
    return { ...toCheck(first), ...toPlainWrite(first), ttlMs };
  }
  if (writes.some(({ kind, expiresAtMs }) => kind === 'update' && expiresAtMs !== 0)) return undefined;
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
  if (write.kind === 'update' && write.expiresAtMs !== 0)
    throw new HoldfastError('HF_UNSUPPORTED', { detail: 'a transaction cannot keep the expiry of a row' });
  return { ...toPlainWrite(write), ttlMs: write.kind === 'update' ? 'never' : undefined };
}
