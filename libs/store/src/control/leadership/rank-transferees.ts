import type { NodeId } from '@holdfast/io';
import type { RaftStatus } from '@holdfast/raft';

/** Ticks without a message after which a node counts as slow: more than two heartbeats and their responses. */
const SLOW_TICKS = 5;

/** A node that could take over the ranges of a leader, as that one sees it. */
interface Candidate {
  readonly node: NodeId;
  isSlow: boolean;
  /** Entries of all ranges that it does not have yet. */
  missing: number;
}

/**
 * The other voters of these ranges, best first: nodes with disk space, then those that respond, then those with the most
 * complete logs. All ranges have the same order, so that they stay together on one node. A node that has just started is slow,
 * and would delay every write until it has caught up.
 */
export function rankTransferees(
  led: readonly Pick<RaftStatus, 'id' | 'last' | 'peers'>[],
  hasSpace: (node: NodeId) => boolean,
): readonly NodeId[] {
  const candidates = new Map<NodeId, Candidate>();
  for (const { id: self, last, peers } of led) {
    for (const { id: node, learner, match, silentTicks } of peers) {
      if (learner || node === self) continue;
      const candidate = candidates.get(node) ?? { node, isSlow: false, missing: 0 };
      candidates.set(node, candidate);
      candidate.isSlow ||= silentTicks >= SLOW_TICKS;
      candidate.missing += last - match;
    }
  }
  return [...candidates.values()]
    .toSorted(
      (a, b) =>
        Number(hasSpace(b.node)) - Number(hasSpace(a.node)) ||
        Number(a.isSlow) - Number(b.isSlow) ||
        a.missing - b.missing ||
        a.node - b.node,
    )
    .map(({ node }) => node);
}
