import type { LeaderlessReplication } from '@holdfast/catalog';
import type { KeyspaceId, NodeId } from '@holdfast/io';
import type { KeyspaceVersions } from './keyspace-versions.ts';

/** A leaderless keyspace as this node sees it. */
export interface LeaderlessKeyspace {
  readonly id: KeyspaceId;
  readonly replication: LeaderlessReplication;
  readonly versions: KeyspaceVersions;
}

/** The other replicas of a keyspace. */
export function othersOf(
  { replication }: Pick<LeaderlessKeyspace, 'replication'>,
  self: NodeId,
): readonly NodeId[] {
  return replication.replicas.flatMap(({ node }) => (node === self ? [] : [node]));
}
