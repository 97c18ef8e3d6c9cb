import { OpKind } from '@holdfast/wire';
import type { NodeLink } from '../link/node-link.ts';
import type { Route } from '../routing/route.ts';
import type { PendingOp } from './pending-op.ts';
import type { LinkTable } from './link-table.ts';

/**
 * A link to a replica that can serve the operation now, except the one to avoid. If there is none, starts connections to those that are
 * not connected.
 *
 * Replicas in the zone of the client come first. Among them, or among all, weak reads take turns. Leaderless operations stay with one
 * replica while it can be reached, so that a client sees its own writes.
 *
 * @param zone of the client; empty: it has none
 */
export function anyReplica(
  links: LinkTable,
  route: Route<PendingOp>,
  op: PendingOp,
  zone: string,
  nowMs: number,
): NodeLink | undefined {
  const { avoid, isLeaderless } = op;
  const { replicas } = route.range;
  // Only the replica that has counted an increment recognizes its copies, so all gateways begin with the same one.
  const isPinned = op.kind === OpKind.increment && op.idempotencyKey.length > 0;
  const first = isPinned ? 0 : isLeaderless ? route.rotation : route.rotation++;
  for (let pass = zone === '' || isPinned ? 1 : 0; pass < 2; pass++) {
    for (let i = 0; i < replicas.length; i++) {
      const node = replicas[(first + i) % replicas.length];
      const link = node === avoid ? undefined : links.of(node);
      if (link === undefined || (pass === 0 && (link.zone ?? zone) !== zone)) continue;
      if (pass === 0 && link.state === 'idle' && link.admit(nowMs)) link.connect();
      if (!link.ready || !link.admit(nowMs)) continue;
      if (isLeaderless && avoid === 0) route.rotation = first + i;
      return link;
    }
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
