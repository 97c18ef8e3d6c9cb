import { equalBytes, utf8 } from '@holdfast/io';
import { isJoint } from '@holdfast/raft';
import { decodeDescriptor, type RangeDescriptor } from '../descriptor.ts';
import { isSettled } from '../conf-state.ts';
import { joinRanges } from './join-ranges.ts';
import type { MergeStep } from '../../../log/commands/merging.ts';

/**
 * The descriptor after a step of a merge; undefined: the step has no effect. Steps of former leaders can arrive late and
 * in any order.
 *
 * @param revision of the step
 * @param isLocked transactions have locked keys of the range
 */
export function mergedBy(
  descriptor: RangeDescriptor,
  step: MergeStep,
  revision: number,
  isLocked: boolean,
): RangeDescriptor | undefined {
  const { generation, merging, frozen, conf } = descriptor;
  switch (step.kind) {
    case 'begin': {
      const { right } = step;
      return isAtRest(descriptor)
        ? { ...descriptor, merging: { attempt: revision, right, generation: step.generation } }
        : undefined;
    }
    case 'freeze': {
      // With a lock, its last revision would not be complete.
      const isWanted = generation === step.generation && isSettled(conf, step.nodes) && !isLocked;
      if (!isWanted || !isAtRest(descriptor)) return undefined;
      const { attempt, left } = step;
      return { ...descriptor, generation: generation + 1, frozen: { attempt, left } };
    }
    case 'absorb': {
      const right = decodeDescriptor(utf8(step.right));
      return right === undefined ? undefined : absorbing(descriptor, right, revision);
    }
    case 'abandon':
      if (merging?.attempt !== step.attempt || merging.isAbandoned === true) return undefined;
      return { ...descriptor, merging: { ...merging, isAbandoned: true } };
    case 'thaw': {
      // A range that is not frozen yet changes its generation, too, so that it cannot be frozen afterwards.
      const isWanted =
        frozen === undefined ? generation === step.generation : frozen.attempt === step.attempt;
      return isWanted ? { ...descriptor, generation: generation + 1, frozen: undefined } : undefined;
    }
    case 'end':
      if (merging?.attempt !== step.attempt || merging.isAbandoned !== true) return undefined;
      return { ...descriptor, merging: undefined };
    case 'keep':
      return { ...descriptor, isMergeable: undefined };
  }
}

/** Whether no other change of the range is in progress. */
export function isAtRest({
  conf,
  splitting,
  foreignFrom,
  restoring,
  merging,
  frozen,
}: RangeDescriptor): boolean {
  const changes = [splitting, foreignFrom, restoring, merging, frozen];
  return !isJoint(conf) && changes.every((change) => change === undefined);
}

function absorbing(
  left: RangeDescriptor,
  right: RangeDescriptor,
  revision: number,
): RangeDescriptor | undefined {
  const { merging } = left;
  const isExpected =
    merging?.right === right.id &&
    merging.isAbandoned !== true &&
    right.frozen?.attempt === merging.attempt &&
    equalBytes(left.end, right.start) &&
    isSettled(left.conf, right.conf.voters) &&
    isAtRest({ ...left, merging: undefined });
  return isExpected ? joinRanges(left, right, revision) : undefined;
}
