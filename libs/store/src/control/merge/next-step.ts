import { equalBytes } from '@holdfast/io';
import { isSettled } from '../../range/state/conf-state.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';

/** The state of a merge at the leader of the left range: the descriptors that its replicas have applied. */
export interface MergeView {
  readonly left: RangeDescriptor;
  /** Undefined: this node does not have it. */
  readonly right: RangeDescriptor | undefined;
  /** This node leads the right range, too. */
  readonly leadsRight: boolean;
  /** See {@link isFree}. */
  readonly isFree: boolean;
  /** Every member has the log of the left range up to the beginning of the merge, and that of the right one to its applied end. */
  readonly isEverywhere: { readonly left: boolean; readonly right: boolean };
  /** It has taken too long. */
  readonly isLate: boolean;
}

/**
 * The next step of a merge that has begun; undefined: wait. `freeze` belongs into the log of the right range, the others
 * into that of the left one.
 *
 * Any leader can continue, because everything is in the descriptors. One that does not lead both gives up.
 */
export function nextStep(view: MergeView): 'freeze' | 'absorb' | 'abandon' | 'end' | undefined {
  const { left, right, leadsRight, isEverywhere, isLate } = view;
  const { merging } = left;
  if (merging === undefined) return undefined;
  if (merging.isAbandoned === true) return view.isFree ? 'end' : undefined;
  if (isLate || !leadsRight || right === undefined) return 'abandon';
  if (right.frozen?.attempt === merging.attempt) return isEverywhere.right ? 'absorb' : undefined;
  const isReady = right.generation === merging.generation && equalBytes(left.end, right.start);
  if (!isReady) return 'abandon';
  // All members have responded since the merge began, so the right range will be frozen for a moment only.
  return isEverywhere.left ? 'freeze' : undefined;
}

/**
 * Whether an abandoned merge can certainly not freeze the right range any more.
 * @param right from a replica or a record, which can be old
 */
export function isFree(
  { merging, conf }: Pick<RangeDescriptor, 'merging' | 'conf'>,
  right:
    | (Pick<RangeDescriptor, 'generation' | 'frozen'> & Partial<Pick<RangeDescriptor, 'conf'>>)
    | undefined,
): boolean {
  if (merging === undefined || right === undefined) return false;
  // A freeze needs this generation and the voters of the left range, which do not change during a merge. The leader of a
  // right range on other nodes may not have the left one, and would never thaw it.
  if (right.generation === merging.generation)
    return right.conf !== undefined && !isSettled(right.conf, conf.voters);
  return right.generation > merging.generation && right.frozen?.attempt !== merging.attempt;
}

/** Whether the leader of the right range must thaw it: the left one can no longer take it over. */
export function mustThaw(right: RangeDescriptor, { merging }: Pick<RangeDescriptor, 'merging'>): boolean {
  if (merging?.right !== right.id || merging.isAbandoned !== true) return false;
  return right.frozen === undefined
    ? right.generation === merging.generation
    : right.frozen.attempt === merging.attempt;
}
