import type { NodeId } from '@holdfast/io';
import { BUSY_MIN, IDLE_MIN, type LeaderCandidate } from './pick-leader-move.ts';

/** Below this many operations per second, a node's own syncs and frames cost too little to move leaders for them. */
const PER_SECOND_MIN = 200;
/** Two nodes fit into one thread when they are this much below the limit, so that their ranges are not spread again. */
const BUSY_MARGIN = 0.1;

/** A node that leads ranges with load. */
export interface LeadingNode extends Pick<LeaderCandidate, 'busy' | 'idle'> {
  readonly id: NodeId;
  /** Operations per second of its ranges. */
  readonly perSecond: number;
}

/**
 * The follower on the same machine that should get a range, because leaders on one node share syncs and frames; undefined: none.
 * Ranges move towards the node that leads the most, while the machine has no idle processors, or one thread is enough.
 *
 * @param leads number of ranges that each node leads
 */
export function pickColocationTarget(
  self: LeadingNode,
  followers: readonly NodeId[],
  getCandidate: (node: NodeId) => LeaderCandidate,
  leads: ReadonlyMap<number, number>,
): NodeId | undefined {
  if (self.perSecond < PER_SECOND_MIN) return undefined;
  let best = self.id;
  for (const node of followers) {
    const { isFit, isOnSameMachine, busy } = getCandidate(node);
    const hasTime = self.idle < IDLE_MIN || self.busy + busy <= BUSY_MIN - BUSY_MARGIN;
    const lead = (leads.get(node) ?? 0) - (leads.get(best) ?? 0);
    if (isFit && isOnSameMachine && hasTime && (lead > 0 || (lead === 0 && node < best))) best = node;
  }
  return best === self.id ? undefined : best;
}
