import { LEASES_KEYSPACE } from '@holdfast/catalog';
import { HoldfastError, PatchFlag } from '@holdfast/wire';
import { type Call, parseValue } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { atRevision, type Place, splitRevision } from '../rows/keys.ts';

/** A lease exists as long as its record. A renewal writes the record again, unchanged. */
export interface LeaseRecord {
  readonly ttlMs: number;
}

/** The keys of a lease that has ended, if they did not fit into that transaction. */
export interface EndedRecord extends LeaseRecord {
  readonly entries: readonly string[];
}

/**
 * The head of what a lease may have to remove at its end. Every attachment writes it, and no renewal does. The entries are in further
 * rows with its key as their prefix: see `attachments.ts`.
 */
export interface Attachments {
  /** See `Operation.leaseTenant`. */
  readonly tenant: string | undefined;
  /** The entries, and the bytes of their keys. Concurrent writes of the same new entry count it several times. */
  readonly count: number;
  readonly bytes: number;
}

const inLeases = (key: string): Place => ({ keyspace: LEASES_KEYSPACE, key });

/** The records of all leases. */
export const ALL_RECORDS: Place = inLeases('r');
/** The prefixes of the two rows of a lease that was granted by itself. Its id is the revision of the grant. */
export const RECORDS: Place = inLeases('r/');
/** The prefix of the {@link Attachments} of all leases. */
export const ATTACHMENTS: Place = inLeases('a/');
/** The prefix of each {@link EndedRecord}. It lies within {@link ALL_RECORDS}, so that reapers see them. */
export const ENDED_RECORDS: Place = inLeases('r!');

/** The row that the transaction with this revision has appended under a prefix. */
export function toRow({ keyspace, key }: Place, revision: number): Place {
  return { keyspace, key: atRevision(key, revision) };
}

/** The prefix of the records of those leases that belong to one request for this lock. Their ids are the tokens. */
export function lockRecords(lock: Place): Place {
  return inLeases(`r:${lock.keyspace}:${lock.key}`);
}

/** The id of the lease with this record, and the lock if it is that of a request. */
export function readRecordKey(key: string): {
  readonly id: number;
  readonly lock?: Place;
  readonly hasEnded: boolean;
} {
  const { prefix, revision: id } = splitRevision(key);
  if (!prefix.startsWith('r:')) return { id, hasEnded: prefix === ENDED_RECORDS.key };
  const colon = prefix.indexOf(':', 2);
  return { id, hasEnded: false, lock: { keyspace: prefix.slice(2, colon), key: prefix.slice(colon + 1) } };
}

/** The error for a lease that has ended, or has never existed. */
export function leaseNotFound(): HoldfastError {
  return new HoldfastError('HF_LEASE_NOT_FOUND');
}

/** Returns the time to live of the lease in milliseconds, or undefined if it has ended. */
export async function renewRecord(call: Call, record: Place): Promise<number | undefined> {
  const { succeeded, results } = await call.commit(
    new Draft().check(record, true).patch(record, {}, PatchFlag.returnsNew),
  );
  return succeeded ? parseValue<LeaseRecord>(results[0].value).ttlMs : undefined;
}
