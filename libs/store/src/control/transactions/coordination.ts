import { assert } from '@holdfast/io';

/** What the deciding range does next. */
export type Errand =
  /** Ask a range to lock its part. `waits`: for locks of others; otherwise it refuses at once. */
  | { readonly kind: 'prepare'; readonly part: number; readonly waits: boolean }
  /** Every other range has locked its part. */
  | { readonly kind: 'decide' };

/**
 * The order in which the ranges of a transaction lock their parts. Parts are numbered in the order of their keys, and the
 * deciding range has the greatest ones.
 *
 * A transaction waits for a lock only while all locks that it has are on smaller keys, so no circle of waiting
 * transactions can arise. Therefore all parts are locked at the same time without waiting, and after a conflict one
 * after the other.
 */
export class Coordination {
  #parts = 0;
  #hasConflicted = false;
  #prepared = 0;

  /**
   * Starts an attempt. Locks of an earlier one do not count.
   * @param parts number of ranges besides the deciding one
   */
  begin(parts: number): readonly Errand[] {
    this.#parts = parts;
    this.#prepared = 0;
    if (parts === 0) return [{ kind: 'decide' }];
    if (this.#isInOrder) return [{ kind: 'prepare', part: 0, waits: true }];
    return Array.from({ length: parts }, (_, part) => ({ kind: 'prepare', part, waits: false }));
  }

  /** A part is locked. */
  prepared(): readonly Errand[] {
    this.#prepared++;
    assert(this.#prepared <= this.#parts, 'each part is locked once');
    if (this.#prepared === this.#parts) return [{ kind: 'decide' }];
    return this.#isInOrder ? [{ kind: 'prepare', part: this.#prepared, waits: true }] : [];
  }

  /** A part was locked by another transaction. The attempt has failed. */
  conflicted(): void {
    this.#hasConflicted = true;
  }

  get #isInOrder(): boolean {
    return this.#hasConflicted || this.#parts === 1;
  }
}
