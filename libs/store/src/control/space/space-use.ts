import { allSteps, OpKind, StepKind, type Transaction, type TransactionStep } from '@holdfast/wire';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';

/**
 * What a write does to the space on disk, once compactions have dropped the versions that it replaces.
 *
 * - `frees`: it deletes, or changes small rows of leases and queues in place, as a renewal and an acknowledgement do.
 * - `moves`: it writes rows of leases, locks or queues in place of others, as a receive does with its messages.
 * - `grows`: anything else.
 */
export type SpaceUse = 'frees' | 'moves' | 'grows';

/** The acknowledgements of one request append fewer bytes than this for their message groups. */
const NOTE_BYTES = 8 * 1024;

/**
 * Classifies a transaction by its steps alone. New leases, lock requests and messages are all appended at their revision, and
 * rate limits are number steps.
 *
 * @param isInternal whether a keyspace has the rows of leases, locks and queues
 * @param isPart it is the part for one range, and the deletions of the transaction can be in another one
 */
export function classifyTransaction(
  transaction: Transaction,
  isInternal: (keyspace: number) => boolean,
  isPart: boolean,
): SpaceUse {
  const steps = allSteps(transaction);
  const writes = steps.filter(
    ({ kind, keyspace }) => kind !== OpKind.get && kind !== OpKind.delete && keyspace !== SYSTEM_KEYSPACE,
  );
  const has = (wanted: TransactionStep['kind']): boolean => writes.some(({ kind }) => kind === wanted);
  const isOfCoordination = [...new Set(writes.map(({ keyspace }) => keyspace))].every(isInternal);
  if (!isOfCoordination || has(StepKind.sum) || has(StepKind.min) || has(StepKind.max)) return 'grows';
  if (has(StepKind.putAtRevision)) {
    if (measureSteps(writes.filter(({ kind }) => kind === StepKind.putAtRevision)) > NOTE_BYTES)
      return 'grows';
    const deletes = steps.some(({ kind, keyspace }) => kind === OpKind.delete && isInternal(keyspace));
    if (!deletes) return isPart ? 'moves' : 'grows';
  }
  return has(OpKind.put) ? 'moves' : 'frees';
}

/** Bytes of their keys and values. */
export function measureSteps(steps: readonly TransactionStep[]): number {
  return steps.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}
