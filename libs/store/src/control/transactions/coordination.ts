import { assert } from '@holdfast/io';
import { type Priority, Waiting } from '../../range/state/transactions/priority.ts';

/** What the deciding range does next. */
export type Errand =
  /** Ask a range to lock its part. `waiting`: for which locks of others; undefined: it refuses at once. */
  | { readonly kind: 'prepare'; readonly part: number; readonly waiting: Priority['waiting'] | undefined }
  /** Every other range has locked its part. */
  | { readonly kind: 'decide' };

/**
 * The order in which the ranges of a transaction lock their parts. Parts are numbered in the order of their keys, and the
 * deciding range has the greatest ones.
 *
 * All parts are first locked at the same time without waiting. After a conflict, the transaction waits for the part that was
 * locked, while it has no lock itself. It then asks all others at the same time, and waits there only for younger transactions
 * (see `mustYield`). So the number of rounds does not depend on the number of ranges, and the oldest transaction gets its locks.
 */
export class Coordination {
  #parts = 0;
  /** The part for which the last attempt has failed; undefined before the first conflict. */
  #contended: number | undefined;
  #prepared = 0;

  /**
   * Starts an attempt. Locks of an earlier one do not count.
   * @param parts number of ranges besides the deciding one
   */
  begin(parts: number): readonly Errand[] {
    this.#parts = parts;
    this.#prepared = 0;
    if (parts === 0) return [{ kind: 'decide' }];
    if (parts === 1) return [{ kind: 'prepare', part: 0, waiting: Waiting.inOrder }];
    if (this.#contended === undefined) return this.#prepareAllBut(undefined, undefined);
    // Ranges can have been merged.
    this.#contended = Math.min(this.#contended, parts - 1);
    return [{ kind: 'prepare', part: this.#contended, waiting: Waiting.first }];
  }

  /** A part is locked. */
  prepared(): readonly Errand[] {
    this.#prepared++;
    assert(this.#prepared <= this.#parts, 'each part is locked once');
    if (this.#prepared === this.#parts) return [{ kind: 'decide' }];
    const isFirst = this.#contended !== undefined && this.#prepared === 1;
    return isFirst ? this.#prepareAllBut(this.#contended, Waiting.forYounger) : [];
  }

  /** Another transaction has locked this part. The attempt has failed. */
  conflicted(part: number): void {
    this.#contended = part;
  }

  /** How many more times the attempt waits for other ranges, including the request that is due now. */
  get roundsLeft(): number {
    return this.#contended !== undefined && this.#prepared === 0 ? Math.min(2, this.#parts) : 1;
  }

  #prepareAllBut(locked: number | undefined, waiting: Priority['waiting'] | undefined): readonly Errand[] {
    const parts = Array.from({ length: this.#parts }, (_, part) => part).filter((part) => part !== locked);
    return parts.map((part) => ({ kind: 'prepare', part, waiting }));
  }
}
