import { badRequest, Condition, OpKind } from '@holdfast/wire';
import type { KeyWrite, Operation, RequestedCheck, TransactionOperation } from './operation.ts';

export function isKeyWrite(operation: Operation): operation is KeyWrite {
  const { kind } = operation;
  return kind === OpKind.put || kind === OpKind.delete || kind === OpKind.increment;
}

/**
 * The transaction that stands for a write of one key. Only the fields of the write itself are named here, so all others, such as its
 * idempotency key and its deadline, carry over.
 *
 * @param onMismatch what follows a failed condition. `fail`: the error of a conditional put, which is possible as long as the
 * transaction has no other keys. `read`: a read of the key, whose revision the caller needs for that error.
 * @throws HoldfastError `HF_BAD_REQUEST` for a fixed time of expiry, which steps cannot have
 */
export function toKeyTransaction(write: KeyWrite, onMismatch: 'fail' | 'read'): TransactionOperation {
  const {
    kind,
    value,
    contentType,
    ttlMs,
    patchFlags,
    lease,
    fence,
    where,
    condition = Condition.none,
    revision,
    // Steps always report it.
    returnExisted: _,
    ...common
  } = write;
  if (typeof ttlMs === 'object')
    throw badRequest(
      'a time of expiry cannot be combined with a patch, a condition on fields, a lease or a fence',
    );
  const { key } = common;
  const isRequired = onMismatch === 'fail' || undefined;
  const checks: RequestedCheck[] = [];
  if (condition !== Condition.none) checks.push({ key, condition, revision, isRequired });
  if (where !== undefined) checks.push({ key, condition: Condition.matches, value: where, isRequired });
  const transaction = {
    checks,
    success: [{ kind, key, value, contentType, ttlMs, patchFlags, lease }],
    failure: onMismatch === 'fail' || checks.length === 0 ? [] : [{ kind: OpKind.get, key }],
    fences: fence && [fence],
  };
  return { ...common, kind: OpKind.transaction, transaction };
}
