import type { Operation, RequestedCheck } from '@holdfast/transport';
import { Condition, OpKind } from '@holdfast/wire';

/**
 * Nodes evaluate patches and conditions on fields only in transactions. This returns the transaction of one key that stands for
 * such a put or deletion, and undefined for any other operation.
 */
export function toKeyTransaction(operation: Operation): Operation | undefined {
  const { patchFlags, where } = operation;
  if (patchFlags === undefined && where === undefined) return undefined;
  const { key, value, contentType, ttlMs, revision, condition = Condition.none } = operation;
  const checks: RequestedCheck[] = [];
  if (condition !== Condition.none) checks.push({ key, condition, revision, isRequired: true });
  if (where !== undefined) checks.push({ key, condition: Condition.matches, value: where, isRequired: true });
  const step =
    operation.kind === OpKind.delete
      ? { kind: OpKind.delete, key }
      : {
          kind: OpKind.put,
          key,
          value,
          contentType,
          ttlMs: typeof ttlMs === 'object' ? undefined : ttlMs,
          patchFlags,
        };
  return {
    kind: OpKind.transaction,
    keyspace: operation.keyspace,
    keyspaceId: operation.keyspaceId,
    key,
    transaction: { checks, success: [step], failure: [] },
    idempotencyKey: operation.idempotencyKey,
    briefRecord: operation.briefRecord,
    maybeApplied: operation.maybeApplied,
    repeatedSince: operation.repeatedSince,
    consistency: operation.consistency,
    minRevision: operation.minRevision,
    context: operation.context,
    trace: operation.trace,
  };
}
