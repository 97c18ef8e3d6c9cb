import type { NodeId } from '@holdfast/io';
import { type ConfState, isJoint } from '@holdfast/raft';

/**
 * Whether exactly the nodes of `wanted` vote in the range, those of `listening` are its learners, and no change is in
 * progress. Both are sorted.
 */
export function isSettled(
  conf: ConfState,
  wanted: readonly NodeId[],
  listening: readonly NodeId[] = [],
): boolean {
  return !isJoint(conf) && isEqual(conf.voters, wanted) && isEqual(conf.learners, listening);
}

function isEqual(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node, i) => node === b[i]);
}

/** Whether the node holds the range, as a voter or learner. */
export function hasMember(conf: ConfState, node: NodeId): boolean {
  return hasVoter(conf, node) || conf.learners.includes(node);
}

/** Whether the node votes in either half of the configuration. */
export function hasVoter({ voters, votersOutgoing }: ConfState, node: NodeId): boolean {
  return voters.includes(node) || votersOutgoing.includes(node);
}
