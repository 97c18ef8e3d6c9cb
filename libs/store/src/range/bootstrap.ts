import {
  type KeyspaceRecord,
  type Membership,
  REPLICAS_DEFAULT,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import { assert, compareBytes, type KeyspaceId, keyspaceId, rangeId, utf8 } from '@holdfast/io';
import type { Member } from '../base/member-list.ts';
import type { CommandVersion } from '../base/format-version.ts';
import { ClosedKeyspaces } from './state/closed-keyspaces.ts';
import type { RangeDescriptor } from './state/descriptor.ts';
import { DATA_KEYS_END, dataKey } from '../base/tree-keys.ts';

/** Contains the records of the cluster itself; in the `meta` range. */
export const SYSTEM_KEYSPACE: KeyspaceId = keyspaceId(SYSTEM_KEYSPACE_ID);
export const DEFAULT_KEYSPACE: KeyspaceRecord = {
  id: 1,
  name: 'default',
  replication: 'raft',
  state: 'active',
  defaultTtlMs: 0,
  keyBytesMax: 0,
  valueBytesMax: 0,
  retentionMs: 0,
};
export const META_RANGE = rangeId(1);

/** Where the default keyspace is split if `NodeSettings.splits` is absent, as in the simulator. Sorted, without duplicates. */
export const DEFAULT_SPLITS: readonly string[] = ['c', 'k', 's'];

/**
 * The ranges of a new cluster: `meta`, the default keyspace split at `splits`, and one for all future keyspaces. A pure
 * function, so all nodes compute the same descriptors without communication.
 */
export function bootstrapRanges(
  members: readonly Member[],
  splits: readonly string[] = DEFAULT_SPLITS,
): readonly RangeDescriptor[] {
  assert(members.length > 0, 'a cluster has at least one node');
  const conf = {
    voters: members.map((member) => member.id).sort((a, b) => a - b),
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
  };
  const nothing = new Uint8Array(0);
  const bounds = [
    dataKey(SYSTEM_KEYSPACE, nothing),
    dataKey(DEFAULT_KEYSPACE.id, nothing),
    ...splits.map((split) => dataKey(DEFAULT_KEYSPACE.id, utf8(split))),
    dataKey(DEFAULT_KEYSPACE.id + 1, nothing),
    DATA_KEYS_END,
  ];
  const descriptors: RangeDescriptor[] = [];
  for (let i = 0; i + 1 < bounds.length; i++) {
    const [start, end] = [bounds[i], bounds[i + 1]];
    assert(compareBytes(start, end) < 0, 'splits are sorted and distinct');
    descriptors.push({
      id: rangeId(META_RANGE + i),
      start,
      end,
      generation: 1,
      conf,
      confRevision: 0,
      closed: ClosedKeyspaces.NONE,
      indexes: [],
    });
  }
  return descriptors;
}

/**
 * The members of a new cluster. Their disk ids are not known yet. At first, all founders have every range; then
 * `Placement` leaves as many replicas as are wanted.
 */
export function bootstrapMembership(
  members: readonly Member[],
  ranges: readonly RangeDescriptor[],
  formats: CommandVersion,
): Membership {
  return {
    nodes: members
      .map(({ id, address }) => ({ id, address, state: 'voter' as const, diskId: 0 }))
      .sort((a, b) => a.id - b.id),
    removed: [],
    ranges: ranges.map(({ id }) => id),
    replicas: REPLICAS_DEFAULT,
    formats,
  };
}
