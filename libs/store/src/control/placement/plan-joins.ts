import type { NodeId, RangeId } from '@holdfast/io';
import type { RangeReport } from '@holdfast/wire';
import { META_RANGE } from '../../range/bootstrap.ts';

/**
 * Small neighbours that the cluster may merge, which needs both on the same nodes: for each of them the voters of the left
 * one. A range is in one pair at most. Both stay there until they have merged.
 */
export function planJoins(ranges: Iterable<RangeReport>): ReadonlyMap<RangeId, readonly NodeId[]> {
  const joins = new Map<RangeId, readonly NodeId[]>();
  const sorted = [...ranges].filter(({ isSmall }) => isSmall === true);
  // Hexadecimal text has the order of its bytes.
  sorted.sort((a, b) => (a.start < b.start ? -1 : 1));
  for (let i = 1; i < sorted.length; i++) {
    const [left, right] = [sorted[i - 1]!, sorted[i]!];
    const isPair = left.end === right.start && right.isMergeable === true && left.id !== META_RANGE;
    if (!isPair || left.isJoint || right.isJoint || joins.has(left.id)) continue;
    joins.set(left.id, left.voters);
    joins.set(right.id, left.voters);
  }
  return joins;
}
