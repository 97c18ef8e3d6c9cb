import type { ClusterMember } from '@holdfast/client';
import type { NodeId } from '@holdfast/io';

/** A member as a running node sees it. */
export interface MemberView extends Pick<ClusterMember, 'id' | 'state'> {
  /** The ordinal of its pod; undefined for nodes that are not pods of this StatefulSet. */
  readonly ordinal: number | undefined;
  /** This node has a connection to it, or is it. */
  readonly isConnected: boolean;
  /** There has been no connection for minutes. */
  readonly isAbandoned: boolean;
}

export type ScaleDownStep =
  | { readonly kind: 'none' }
  | { readonly kind: 'remove'; readonly node: NodeId }
  /** Take back a change whose new node does not come. */
  | { readonly kind: 'cancel' }
  | { readonly kind: 'wait'; readonly reason: string };

/**
 * The next step towards a cluster without the pods that are no longer wanted. One node at a time, because the cluster
 * executes one change at a time, and stopped nodes first: while a running node leaves, the others must be a majority.
 *
 * @param wanted the replicas of the StatefulSet. 0 stops the cluster and changes no membership
 */
export function nextScaleDownStep(members: readonly MemberView[], wanted: number): ScaleDownStep {
  const isSurplus = ({ ordinal }: MemberView): boolean =>
    wanted > 0 && ordinal !== undefined && ordinal >= wanted;
  const joining = members.find(({ state }) => state === 'joining');
  if (joining !== undefined) {
    const willNotCome = !joining.isConnected && (joining.isAbandoned || isSurplus(joining));
    return willNotCome ? { kind: 'cancel' } : wait(`node ${joining.id} joins`);
  }
  const leaving = members.find(({ state }) => state === 'leaving');
  if (leaving !== undefined) return wait(`node ${leaving.id} leaves`);
  const surplus = members.filter(isSurplus);
  const next =
    surplus.findLast(({ isConnected }) => !isConnected) ??
    surplus.toSorted((a, b) => (b.ordinal ?? 0) - (a.ordinal ?? 0))[0];
  if (next === undefined) return { kind: 'none' };
  if (surplus.length === members.length && surplus.length === 1) {
    return wait('the last node stays until a wanted one has joined');
  }
  const rest = members.filter((member) => member !== next);
  const connected = rest.filter(({ isConnected }) => isConnected).length;
  if (connected * 2 <= rest.length) {
    return wait(`without node ${next.id}, only ${connected} of ${rest.length} nodes would be reachable`);
  }
  return { kind: 'remove', node: next.id };
}

function wait(reason: string): ScaleDownStep {
  return { kind: 'wait', reason };
}
