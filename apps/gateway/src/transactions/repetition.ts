import type { Operation, RequestedCheck, RequestedStep } from '@holdfast/client';
import { type KeyspaceId, keyspaceId } from '@holdfast/io';
import { HoldfastError, type OperationRecord } from '@holdfast/wire';

/** Returns the keyspaces that exist now. */
export type KeyspaceList = () => Promise<readonly { readonly id: number; readonly name: string }[]>;

/**
 * Prepares the repetition of a transaction over several keyspaces. If one of them was deleted and created again, another range
 * can decide the repetition. That range has no record of the first attempt, and would apply the transaction to the other
 * keyspaces a second time.
 *
 * The names are resolved before the record is looked up. An attempt with older ids is therefore either found, or will be
 * refused because its keyspace is closed.
 *
 * @returns the transaction with the ids of its keyspaces instead of their names
 * @throws HoldfastError `HF_IDEMPOTENCY_MISMATCH` when an earlier attempt was decided in a keyspace that has been deleted
 * since; `HF_KEYSPACE_NOT_FOUND`
 */
export async function bindRepetition(
  operation: Operation,
  keyspaces: KeyspaceList,
  findEarlier: () => Promise<OperationRecord | undefined>,
): Promise<Operation> {
  const { checks = [], success = [], failure = [] } = operation.transaction ?? {};
  const ids = new Map((await keyspaces()).map(({ name, id }) => [name, keyspaceId(id)]));
  const existing = new Set(ids.values());
  const earlier = await findEarlier();
  if (earlier?.keys.some(({ keyspace }) => !existing.has(keyspace)) === true) {
    const detail =
      'an earlier request with this idempotency key was decided in a keyspace that has been deleted since';
    throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH', { detail });
  }
  const resolve = (keyspace = operation.keyspace): KeyspaceId => {
    const id = typeof keyspace === 'string' ? ids.get(keyspace) : keyspace;
    if (id === undefined) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    return id;
  };
  const bind = <S extends RequestedCheck | RequestedStep>(step: S): S => ({
    ...step,
    keyspace: resolve(step.keyspace),
  });
  return {
    ...operation,
    keyspace: resolve(),
    transaction: { checks: checks.map(bind), success: success.map(bind), failure: failure.map(bind) },
  };
}
