import { EMPTY_BYTES, type NodeId } from '@holdfast/io';
import { type ConfChange, type ConfState, isJoint } from '@holdfast/raft';

/**
 * The next step of a range from `conf` to `wanted`; undefined when there is nothing to do or to wait for. Missing
 * members are added as learners first. When all have caught up, which Raft checks, one change gives them votes and
 * removes the others. A range therefore never has fewer voters than at both ends of the change.
 *
 * @param keepsUp whether the node has responded recently and follows the log: no vote is removed unless a majority of the
 * remaining voters does. Otherwise the range would stall until they have their snapshots.
 * @param listening nodes that stay as learners; none of `wanted`.
 */
export function nextConfChange(
  conf: ConfState,
  wanted: readonly NodeId[],
  keepsUp: (node: NodeId) => boolean,
  listening: readonly NodeId[] = [],
): ConfChange | undefined {
  if (isJoint(conf)) return undefined;
  const members = new Set([...conf.voters, ...conf.learners]);
  const missing = [...wanted, ...listening].filter((node) => !members.has(node));
  if (missing.length > 0) {
    return toConfChange(missing.map((node) => ({ action: 'add-learner' as const, node })));
  }
  const promoted = conf.learners.filter((node) => wanted.includes(node));
  const demoted = conf.voters.filter((node) => listening.includes(node));
  const gone = [...members].filter((node) => !wanted.includes(node) && !listening.includes(node));
  if (promoted.length + demoted.length + gone.length === 0) return undefined;
  const alive = wanted.filter(keepsUp).length;
  if (alive * 2 <= wanted.length) return undefined;
  return toConfChange([
    ...promoted.map((node) => ({ action: 'add-voter' as const, node })),
    ...demoted.map((node) => ({ action: 'add-learner' as const, node })),
    ...gone.map((node) => ({ action: 'remove' as const, node })),
  ]);
}

/**
 * Changes nothing in `conf`. Every later leader must apply this entry before it proposes anything, and thereby learns
 * the revision in its context.
 */
export function confirmingChange(conf: ConfState): ConfChange {
  return toConfChange([{ action: 'add-voter', node: conf.voters[0] }]);
}

function toConfChange(steps: ConfChange['steps']): ConfChange {
  return { steps, transition: 'auto', context: EMPTY_BYTES };
}
