import { withoutDeleteStatements } from '@holdfast/expression';
import {
  allSteps,
  changesKey,
  findReturned,
  OpKind,
  StepKind,
  type Transaction,
  type TransactionStep,
  VALUE_BYTES_MAX,
  RECORD_PAYLOAD_BYTES_MAX,
} from '@holdfast/wire';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import type { WriteClass } from './growth-budget.ts';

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
/** Bytes of a row in a memtable and of its part in a record, besides key and value. */
const ROW_BYTES = 256;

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
  const writes = withoutDeleteStatements(steps).filter(
    ({ kind, keyspace }) => changesKey(kind) && kind !== OpKind.delete && keyspace !== SYSTEM_KEYSPACE,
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

/** Most bytes that the deletion of a key stores: a tombstone, and the record of its outcome, which names the key. */
export function estimateDeletion(keyBytes: number): number {
  return 2 * keyBytes + ROW_BYTES;
}

/**
 * The class of a transaction that does not grow the data, and the most bytes that it stores. The record of its outcome has the
 * values that it reads. Those of leases and queues are small.
 *
 * @param isRecorded its outcome is kept for a day
 * @param isPart as for {@link classifyTransaction}: the other range records the outcome
 */
export function estimateTransaction(
  transaction: Transaction,
  isInternal: (keyspace: number) => boolean,
  {
    use,
    isRecorded,
    isPart,
  }: { readonly use: SpaceUse; readonly isRecorded: boolean; readonly isPart: boolean },
): { readonly kind: WriteClass; readonly bytes: number } {
  const steps = allSteps(transaction);
  const ofUsers = steps.filter(({ keyspace, lease }) => lease === undefined && !isInternal(keyspace));
  const values = isPart ? 0 : ofUsers.filter(({ kind }) => kind === OpKind.get).length;
  // A record with a result can be larger, but only by documents that its transaction deletes.
  const returnedBytes = !isPart && steps.some(findReturned) ? RECORD_PAYLOAD_BYTES_MAX : 0;
  const bytes = [...transaction.checks, ...steps].reduce(
    (sum, { key, value }) => sum + estimateDeletion(key.length) + value.length,
    values * VALUE_BYTES_MAX + returnedBytes + ROW_BYTES,
  );
  if (isRecorded || values > 0) return { kind: 'recorded', bytes };
  if (use === 'moves') return { kind: 'move', bytes };
  return { kind: ofUsers.length > 0 ? 'deletion' : 'coordination', bytes };
}

/** Bytes of their keys and values. */
export function measureSteps(steps: readonly TransactionStep[]): number {
  return steps.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}
