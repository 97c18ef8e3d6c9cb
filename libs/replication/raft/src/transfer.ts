import type { NodeId } from '@holdfast/io';
import type { RaftCore } from './core.ts';
import { MessageKind } from './message.ts';
import type { Progress } from './progress.ts';
import { wake } from './quiescence.ts';
import { becomeFollower } from './role.ts';

type TransferRefusal = 'not-leader' | 'not-a-voter' | 'already-leader' | 'no-candidate';
export type TransferResult =
  | { readonly ok: true; readonly to: NodeId }
  | { readonly ok: false; readonly reason: TransferRefusal };

/**
 * Thesis 3.10: stops accepting proposals, brings `to` up to date, and requests it to campaign. Abandoned after an
 * election timeout; then proposals are accepted again. A repeated call has no effect unless it names another target:
 * otherwise a persistent caller could prevent proposals for ever.
 */
export function transferLeadership(
  core: RaftCore,
  to: NodeId | undefined,
  suits?: (node: NodeId) => boolean,
): TransferResult {
  if (core.role !== 'leader') return { ok: false, reason: 'not-leader' };
  if (to === core.settings.id) return { ok: false, reason: 'already-leader' };
  const { transferee } = core;
  if (transferee !== 0 && (to === undefined || to === transferee)) return { ok: true, to: transferee };
  const target = to === undefined ? bestTransferee(core, suits) : core.membership.get(to);
  if (target === undefined) return { ok: false, reason: to === undefined ? 'no-candidate' : 'not-a-voter' };
  if (target.learner) return { ok: false, reason: 'not-a-voter' };
  core.transferee = target.id;
  core.transferDeadline = core.now + core.settings.electionTicks;
  wake(core);
  target.appendDue = true;
  core.appendsDue = true;
  continueTransfer(core, target);
  return { ok: true, to: target.id };
}

/** The target may be up to date now. */
export function continueTransfer(core: RaftCore, transferee: Progress): void {
  if (core.transferee !== transferee.id || transferee.match < core.log.last) return;
  orderCampaign(core, transferee);
}

/** The request can arrive at any later time, so no lease is valid from here on. */
function orderCampaign(core: RaftCore, transferee: Progress): void {
  core.leaseBroken = true;
  core.messages.push(core.message(MessageKind.timeoutNow, transferee.id, core.term, 0, 0, false, 0, 0));
}

/** This leader cannot go on, or does not vote any more and a quorum knows it: the most advanced voter takes over at once. */
export function resign(core: RaftCore): void {
  const transferee = bestTransferee(core);
  if (transferee !== undefined) orderCampaign(core, transferee);
  becomeFollower(core, core.term, 0);
}

/**
 * The most advanced voter that is reachable and suitable. It is of the incoming half, unless that one needs a snapshot, which this
 * leader may be unable to make. An outgoing voter can lead until the joint configuration ends (paper, section 6).
 */
function bestTransferee(core: RaftCore, suits?: (node: NodeId) => boolean): Progress | undefined {
  const { voters, outgoing } = core.membership;
  const best = mostAdvanced(core, voters, suits);
  const needsSnapshot = best !== undefined && best.match < core.log.first - 1;
  return needsSnapshot ? mostAdvanced(core, [...voters, ...outgoing], suits) : best;
}

function mostAdvanced(
  core: RaftCore,
  peers: readonly Progress[],
  suits?: (node: NodeId) => boolean,
): Progress | undefined {
  let best: Progress | undefined;
  for (const peer of peers) {
    if (peer.id === core.settings.id || peer.learner) continue;
    if (core.now - peer.heardAt >= core.settings.electionTicks || suits?.(peer.id) === false) continue;
    if (best === undefined || peer.match > best.match) best = peer;
  }
  return best;
}
