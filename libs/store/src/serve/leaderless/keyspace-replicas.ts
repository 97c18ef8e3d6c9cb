import {
  type LeaderlessReplica,
  type LeaderlessReplication,
  servingReplicas,
  stayingReplicas,
} from '@holdfast/catalog';
import type { KeyspaceId, NodeId } from '@holdfast/io';
import type { KeyspaceVersions } from './keyspace-versions.ts';

/** A leaderless keyspace as this node sees it. */
export interface LeaderlessKeyspace {
  readonly id: KeyspaceId;
  readonly replication: LeaderlessReplication;
  readonly versions: KeyspaceVersions;
}

/** The other replicas of a keyspace. */
export function otherReplicas(
  { replication }: Pick<LeaderlessKeyspace, 'replication'>,
  self: NodeId,
): readonly NodeId[] {
  return replication.replicas.flatMap(({ node }) => (node === self ? [] : [node]));
}

type Replicas = Pick<LeaderlessReplication, 'replicas'>;

/** Undefined unless the node is a replica. */
export function findReplica({ replicas }: Replicas, node: NodeId): LeaderlessReplica | undefined {
  return replicas.find((replica) => replica.node === node);
}

/**
 * How many replicas these nodes count as for a write. During a handover, a write has to reach its level in the old configuration
 * and in the new one, or all of the new one if that is smaller.
 */
export function countForWrite(replication: Replicas, nodes: readonly NodeId[]): number {
  const staying = stayingReplicas(replication);
  const [inOld, inNew] = [countIn(servingReplicas(replication), nodes), countIn(staying, nodes)];
  return inNew === staying.length ? inOld : Math.min(inOld, inNew);
}

/** How many replicas these nodes count as for a read. Either configuration is enough, because writes reach both. */
export function countForRead(replication: Replicas, nodes: readonly NodeId[]): number {
  return Math.max(countIn(servingReplicas(replication), nodes), countIn(stayingReplicas(replication), nodes));
}

function countIn(replicas: readonly LeaderlessReplica[], nodes: readonly NodeId[]): number {
  return replicas.reduce((count, { node }) => count + (nodes.includes(node) ? 1 : 0), 0);
}
