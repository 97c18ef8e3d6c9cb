import type { ClusterRecord } from '@holdfast/client';
import { type Address, type NodeId, nodeId } from '@holdfast/io';

/** What a pod without a usable data directory sees of the cluster. */
export interface ArrivalView {
  readonly ordinal: number;
  readonly address: Address;
  /** `removed`: it has the data of a node that the cluster has removed. */
  readonly directory: 'empty' | 'removed';
  /** The replicas of the StatefulSet; undefined when they cannot be read. */
  readonly wanted: number | undefined;
  /** Undefined when no node responds, or the nodes have no quorum. */
  readonly cluster: ClusterRecord | undefined;
  /** Every other wanted pod waits for a cluster too, and has an empty directory. */
  readonly areOthersEmpty: boolean;
}

export type ArrivalStep =
  /** Create a cluster of this node alone. */
  | { readonly kind: 'found'; readonly node: NodeId }
  /** Add this node to the record, then start it. */
  | { readonly kind: 'join'; readonly node: NodeId }
  /** Remove the node that had this address, because its disk is lost. */
  | { readonly kind: 'remove'; readonly node: NodeId }
  /** Take back the change by which the node with this address was about to join. */
  | { readonly kind: 'cancel' }
  | { readonly kind: 'wait'; readonly reason: string };

const FOUNDER = nodeId(1);

/**
 * The next step of a pod that is not a node yet. A pure function of what the pod sees, so every step can be repeated.
 *
 * Only the first pod creates a cluster, and only when every other wanted pod confirms that it has no data: a pod that
 * has merely lost its disk must not create a second, empty cluster. All others join.
 */
export function nextArrivalStep(view: ArrivalView): ArrivalStep {
  const { ordinal, address, wanted, cluster } = view;
  if (wanted === undefined) return wait('the wanted number of nodes cannot be read');
  if (ordinal >= wanted) return wait(`only ${wanted} nodes are wanted`);
  if (cluster === undefined) return stepWithoutCluster(view);
  const { members, removed } = cluster;
  const predecessor = members.find((member) => member.address === address);
  if (predecessor?.state === 'joining') return { kind: 'cancel' };
  if (members.some(({ state }) => state !== 'voter')) return wait('another node joins or leaves');
  if (predecessor !== undefined) return { kind: 'remove', node: predecessor.id };
  return { kind: 'join', node: unusedId(ordinal, [...members.map(({ id }) => id), ...removed]) };
}

function stepWithoutCluster({ ordinal, directory, areOthersEmpty }: ArrivalView): ArrivalStep {
  if (ordinal !== 0) return wait('the cluster does not answer, or was not created yet');
  if (directory === 'removed') return wait('the cluster that removed this node does not answer');
  if (!areOthersEmpty) return wait('other pods have data or do not answer: no new cluster is created');
  return { kind: 'found', node: FOUNDER };
}

/** Pod 2 is node 3, unless there was one: then the node gets the lowest id above all that were used. */
function unusedId(ordinal: number, used: readonly NodeId[]): NodeId {
  const first = nodeId(ordinal + 1);
  return used.includes(first) ? nodeId(Math.max(...used) + 1) : first;
}

function wait(reason: string): ArrivalStep {
  return { kind: 'wait', reason };
}
