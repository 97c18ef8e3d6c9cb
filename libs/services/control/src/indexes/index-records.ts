import {
  decodeMembership,
  droppedKeyspaceRecordKey,
  encodeKeyspaceRecord,
  type IndexRecord,
  MEMBERSHIP_KEY,
} from '@holdfast/catalog';
import type { CallOptions, RequestedStep, Transport } from '@holdfast/transport';
import { OpKind } from '@holdfast/wire';
import { ClusterRecords, type StoredRecord } from '../cluster-records.ts';

/** The record of an index, with its revision. */
export type Stored = StoredRecord<IndexRecord>;

/** See `Membership.recoveredAt`; 0: the cluster has never been recovered. */
export async function readRecoveredAt(transport: Transport, options: CallOptions): Promise<number> {
  const members = await new ClusterRecords(transport, decodeMembership).read(MEMBERSHIP_KEY, options);
  return members?.record.recoveredAt ?? 0;
}

/** The build of a unique or global index has not ended, or the ranges may still have the index that it has replaced. */
export function isUnfinished({ state, claims, isBuilt, replaces }: IndexRecord): boolean {
  if (claims === undefined || (state !== 'active' && state !== 'failed')) return false;
  return replaces !== undefined || (state === 'active' && isBuilt !== true);
}

/** In a recovery, the claims of a unique index can have lost other writes than its rows. */
export function mayLackClaims({ record, revision }: Stored, recoveredAt: number): boolean {
  const isInForce = record.state === 'active' || record.state === 'defining';
  return record.claims !== undefined && isInForce && revision < recoveredAt;
}

type Replaced = IndexRecord['replaces'];

/** Which index a rebuild replaces, and which one it gives up: of two, only a complete one has all rows. */
export function succession(before: IndexRecord | undefined): {
  readonly replaces: Replaced;
  readonly givenUp: Replaced;
} {
  if (before === undefined) return { replaces: undefined, givenUp: undefined };
  const latest = { id: before.id, claims: before.claims };
  return before.isBuilt === true || before.replaces === undefined
    ? { replaces: latest, givenUp: before.replaces }
    : { replaces: before.replaces, givenUp: latest };
}

/**
 * Gives the keyspace of a unique index to the purger, which closes and empties it. Ranges that still have the index no
 * longer require unique values then.
 */
export function endOfClaims(index: IndexRecord['replaces']): readonly RequestedStep[] {
  const { id, claims } = index ?? {};
  if (claims === undefined) return [];
  const value = encodeKeyspaceRecord({
    id: claims,
    // Not a valid name, so no keyspace of a client has it.
    name: `unique index ${id}`,
    replication: 'raft',
    state: 'deleting',
    defaultTtlMs: 0,
    keyBytesMax: 0,
    valueBytesMax: 0,
    retentionMs: 0,
  });
  return [{ kind: OpKind.put, key: droppedKeyspaceRecordKey(claims), value }];
}
