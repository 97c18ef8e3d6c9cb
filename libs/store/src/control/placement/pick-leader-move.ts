import type { NodeId, RangeId } from '@holdfast/io';

/** A node that could lead a range, as gossip describes it. */
export interface LeaderCandidate {
  /** Alive, connected, and neither drained nor slow. */
  readonly isFit: boolean;
  /** Share of the last seconds in which its main thread was busy, 0 to 1. */
  readonly busy: number;
  /** Share of the processors of its machine that was idle. */
  readonly idle: number;
  /** It shares its processors with the node that decides. */
  readonly isOnSameMachine: boolean;
}

/** A range that this node leads. */
export interface LedRange {
  readonly id: RangeId;
  /** Its other voters. */
  readonly followers: readonly NodeId[];
  /** Operations since the last poll. */
  readonly operations: number;
}

/** Below this share, a node serves its ranges without delay, and together they share syncs and frames. */
export const BUSY_MIN = 0.7;
/** Another node must be less busy by this share. Reported shares are rounded to 0.1 and some seconds old. */
const DIFFERENCE_MIN = 0.3;
/** A machine with a smaller share of idle processors has no time for a leader. */
export const IDLE_MIN = 0.2;
/** On the same machine more must be idle: spread leaders need more time in all, and would be gathered again. */
const SAME_MACHINE_IDLE_MIN = 0.5;

/**
 * The range that a busy node should hand over, and to which node; undefined: none. All leaders stay together until
 * measurements show that another node has time for some of them.
 */
export function pickLeaderMove(
  busy: number,
  led: readonly LedRange[],
  getCandidate: (node: NodeId) => LeaderCandidate,
): { readonly range: RangeId; readonly to: NodeId } | undefined {
  const operations = led.reduce((sum, range) => sum + range.operations, 0);
  if (busy < BUSY_MIN || led.length < 2 || operations === 0) return undefined;
  let best: { readonly range: RangeId; readonly to: NodeId; readonly miss: number } | undefined;
  for (const { id, followers, operations: own } of led) {
    for (const node of followers) {
      const { isFit, isOnSameMachine, busy: theirs, idle } = getCandidate(node);
      const difference = busy - theirs;
      if (
        !isFit ||
        difference < DIFFERENCE_MIN ||
        idle < (isOnSameMachine ? SAME_MACHINE_IDLE_MIN : IDLE_MIN)
      )
        continue;
      const moved = (busy * own) / operations;
      // More than the difference, and the range would come back.
      if (own === 0 || moved >= difference) continue;
      const miss = Math.abs(difference / 2 - moved);
      if (best === undefined || miss < best.miss) best = { range: id, to: node, miss };
    }
  }
  return best && { range: best.range, to: best.to };
}
