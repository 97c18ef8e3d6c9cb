import {
  decodeMembership,
  droppedKeyspaceRecordKey,
  encodeKeyspaceRecord,
  type IndexRecord,
  MEMBERSHIP_KEY,
} from '@holdfast/catalog';
import type { CallOptions, RequestedStep, Transport } from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { ClusterRecords, type StoredRecord } from '../cluster-records.ts';

export type Stored = StoredRecord<IndexRecord>;

/** The versions of the cluster from which these features exist. */
const VERSIONS = {
  'an index with functions, [*] or a condition': 3,
  'a global index': 5,
  'a schema': 5,
  'a collation': 5,
} as const;

type Feature = keyof typeof VERSIONS;

/** A cluster that has just been started has no record yet. Each range checks its own version too. */
async function readVersion(transport: Transport, options: CallOptions): Promise<number> {
  const members = await new ClusterRecords(transport, decodeMembership).read(MEMBERSHIP_KEY, options);
  return members?.record.formats ?? Number.POSITIVE_INFINITY;
}

/** False while a node can be of a release that lacks the feature. */
export async function isAllowed(transport: Transport, kind: Feature, options: CallOptions): Promise<boolean> {
  return (await readVersion(transport, options)) >= VERSIONS[kind];
}

/** @throws HoldfastError `HF_UNSUPPORTED` while a node can be of a release that lacks the feature */
export async function checkAllowed(transport: Transport, kind: Feature, options: CallOptions): Promise<void> {
  const version = await readVersion(transport, options);
  if (version >= VERSIONS[kind]) return;
  const detail = `${kind} needs version ${VERSIONS[kind]} of the cluster, which has version ${version}: upgrade all nodes and finalize the upgrade`;
  throw new HoldfastError('HF_UNSUPPORTED', { detail });
}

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
  return record.claims !== undefined && record.state === 'active' && revision < recoveredAt;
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
