import { wallMsOfRevision } from '@holdfast/wire';
import type { DataCall } from '../../base/peers/data-call.ts';
import type { NodeTime } from '../../base/time/node-time.ts';

/** An operation at a future revision is worth repeating if that is at most this far away, in milliseconds. */
const FUTURE_MS_MAX = 10_000;
/** The attempts of a client must outlast the three seconds after which a node without a majority accepts leaderless writes. */
const UNSETTLED_RETRY_MS = 400;

/** Rejects an operation that depends on the time, at a node that does not know it yet. Another replica may serve it. */
export function refuseUnsettled(call: DataCall, op: number): void {
  const detail = 'the node has restarted, and has not compared its clock with a majority yet';
  call.refuse(op, 'HF_REPLICA_BEHIND', { retryAfterMs: UNSETTLED_RETRY_MS, detail });
}

/**
 * Rejects an operation because no node has assigned the revision that its client names. The clock does not follow clients.
 * The error must not blame the node: a gateway would stop sending to it, and look for another leader, for all tenants.
 */
export function refuseFuture(
  call: DataCall,
  op: number,
  revision: number,
  time: Pick<NodeTime, 'nowMs' | 'isSettled'>,
): void {
  if (!time.isSettled) {
    refuseUnsettled(call, op);
    return;
  }
  const aheadMs = wallMsOfRevision(revision) + 1 - time.nowMs();
  const detail = 'the revision is in the future';
  if (aheadMs > FUTURE_MS_MAX) call.refuse(op, 'HF_BAD_REQUEST', { detail });
  else call.refuse(op, 'HF_REPLICA_BEHIND', { retryAfterMs: Math.max(1, aheadMs), detail });
}
