import type { HoldfastError } from '@holdfast/wire';
import type { Budget, ConflictLoop, Ending } from '../retry/conflict-loop.ts';
import type { Conflict, History } from '../retry/policy.ts';
import type { BatchSize } from './batch-size.ts';

/** How to make one attempt. */
export interface BatchAttempt {
  readonly history: History;
  /** The ranges evaluate the statement for the rows that it has found, if they can, so that other writes cannot starve it (ADR 0130). */
  readonly isInRanges: boolean;
}

/** `excess`: fewer rows could succeed. `keys`: how many the attempt has had, if that can be less than the size. */
export type BatchEnding<R> = (Ending<R> | { readonly excess: HoldfastError }) & { readonly keys?: number };

/**
 * Commits one transaction of a change: the whole statement, or its next batch. A batch shrinks until it fits, and while it keeps
 * conflicting. The two kinds of attempts alternate, because only an ordinary one can say why a row fails.
 *
 * @param size undefined if the change is not divided
 * @throws HoldfastError an excess that no smaller batch avoids, and the errors of the loop
 */
export function commitBatch<R>(
  loop: ConflictLoop,
  budget: Budget,
  size: BatchSize | undefined,
  attempt: (how: BatchAttempt) => Promise<BatchEnding<R>>,
): Promise<R> {
  let conflicts = 0;
  return loop.run<R, Conflict>(budget, async (history) => {
    const ending = await attempt({ history, isInRanges: conflicts % 2 === 1 });
    if ('conflict' in ending) size?.onConflict(conflicts, ending.keys);
    conflicts += Number('conflict' in ending);
    if (!('excess' in ending)) return ending;
    if (size?.shrink(ending.keys) !== true) throw ending.excess;
    return { conflict: { cause: ending.excess, remedy: 'avoided' } };
  });
}
