import { assert } from '@holdfast/io';

/** A transaction with this many parts besides the deciding one is wide. */
const WIDE_PARTS_MIN = 4;
/** Attempts of a wide transaction that lock its first part, and then all others at the same time. */
const WIDE_RETRIES_MAX = 2;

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
 * A transaction waits for a lock without a limit only while all locks that it has are on smaller keys, so no cycle of waiting
 * transactions can last. Therefore all parts are first locked at the same time without waiting, and after a conflict one
 * after the other.
 *
 * That takes a round trip for each part, so a wide transaction first waits for its first part, and then briefly for all others
 * at the same time. It must wait for those: the first attempt of each newcomer locks them until it has learned of its own
 * conflict, and would otherwise defeat the transaction whose turn it is.
 */
export class Coordination {
  #parts = 0;
  #conflicts = 0;
  #prepared = 0;

  /**
   * Starts an attempt. Locks of an earlier one do not count.
   * @param parts number of ranges besides the deciding one
   */
  begin(parts: number): readonly Errand[] {
    this.#parts = parts;
    this.#prepared = 0;
    if (parts === 0) return [{ kind: 'decide' }];
    if (this.#conflicts > 0 || parts === 1) return [{ kind: 'prepare', part: 0, waits: true }];
    return this.#prepareRest();
  }

  /** A part is locked. */
  prepared(): readonly Errand[] {
    this.#prepared++;
    assert(this.#prepared <= this.#parts, 'each part is locked once');
    if (this.#prepared === this.#parts) return [{ kind: 'decide' }];
    if (this.#isInOrder) return [{ kind: 'prepare', part: this.#prepared, waits: true }];
    return this.#conflicts > 0 && this.#prepared === 1 ? this.#prepareRest() : [];
  }

  /** A part was locked by another transaction, or for too long if the attempt {@link waitsOutOfOrder}. The attempt has failed. */
  conflicted(): void {
    this.#conflicts++;
  }

  /** How many more times the attempt waits for other ranges, including the request that is due now. */
  get roundsLeft(): number {
    const partsLeft = this.#parts - this.#prepared;
    if (this.#isInOrder) return partsLeft;
    return this.#conflicts > 0 && this.#prepared === 0 ? Math.min(2, partsLeft) : 1;
  }

  /** The attempt may be part of a deadlock, which the caller must end by a short timeout. */
  get waitsOutOfOrder(): boolean {
    return this.#conflicts > 0 && !this.#isInOrder && this.#prepared > 0 && this.#prepared < this.#parts;
  }

  get #isInOrder(): boolean {
    return this.#conflicts > (this.#parts < WIDE_PARTS_MIN ? 0 : WIDE_RETRIES_MAX);
  }

  #prepareRest(): readonly Errand[] {
    const first = this.#prepared;
    return Array.from({ length: this.#parts - first }, (_, i) => ({
      kind: 'prepare',
      part: first + i,
      waits: this.#conflicts > 0,
    }));
  }
}
