import type { NodeId } from '@holdfast/io';
import type { NodeLink } from '../link/node-link.ts';
import type { Route } from '../routing/route.ts';
import type { PendingOp } from './pending-op.ts';
import type { LinkTable } from './link-table.ts';

/**
 * A link to a replica that can serve the operation now: the replicas in turn, except the one to avoid. If there is none,
 * starts connections to those that are not connected.
 * @param isSteady stay with the same replica while it can be reached, so that a client sees its own writes
 */
export function anyReplica(
  links: LinkTable,
  route: Route<PendingOp>,
  avoid: NodeId | 0,
  nowMs: number,
  isSteady = false,
): NodeLink | undefined {
  const { replicas } = route.range;
  const first = isSteady ? route.rotation : route.rotation++;
  for (let i = 0; i < replicas.length; i++) {
    const node = replicas[(first + i) % replicas.length];
    const link = node === avoid ? undefined : links.of(node);
    if (link?.ready !== true || !link.admit(nowMs)) continue;
    if (isSteady && avoid === 0) route.rotation = first + i;
    return link;
  }
  for (const node of replicas) {
    const link = links.of(node);
    if (link?.state === 'idle' && link.admit(nowMs)) link.connect();
  }
  return undefined;
}

/**
 * A link to the same follower each time, for long reads: the other replicas are a majority with the leader, so that writes
 * need not wait for one that is busy. Undefined when it cannot be reached.
 */
export function sameFollower(
  links: LinkTable,
  { range, leader }: Route<PendingOp>,
  nowMs: number,
): NodeLink | undefined {
  for (const follower of range.replicas.toReversed()) {
    const link = follower === leader ? undefined : links.of(follower);
    if (link?.state === 'idle' && link.admit(nowMs)) link.connect();
    if (link?.ready === true && link.admit(nowMs)) return link;
  }
  return undefined;
}
