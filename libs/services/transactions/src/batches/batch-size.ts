/** The number of keys in the first batch. */
const KEYS_FIRST = 250;
/** The maximum number of keys in a batch. */
export const BATCH_KEYS_MAX = 4000;
/** A batch grows while it changes at most this many rows, so that other writes do not wait long for it. */
const GROWING_ROWS_MAX = 250;

/** Conflicts after which a statement is divided, although it would fit into one transaction. */
const WHOLE_ATTEMPTS_MAX = 3;

/** Adapts the number of keys of a batch to the outcomes of earlier ones. */
export class BatchSize {
  /** The number of keys in the next batch. Undefined: the whole statement is tried as one transaction. */
  keys: number | undefined;
  readonly #keysMax: number;

  constructor(keysMax: number | undefined) {
    this.keys = keysMax;
    this.#keysMax = keysMax ?? BATCH_KEYS_MAX;
  }

  divide(): void {
    this.keys ??= KEYS_FIRST;
  }

  /** @param used the keys of the last batch @returns false if that cannot be divided */
  shrink(used = this.keys): boolean {
    this.keys = used === undefined ? KEYS_FIRST : Math.max(1, Math.ceil(used / 2));
    return used === undefined || used > 1;
  }

  /** The first conflict is no reason for smaller batches, because the next attempt avoids it. */
  onConflict(earlier: number, used = this.keys): void {
    if (earlier >= (this.keys === undefined ? WHOLE_ATTEMPTS_MAX : 1)) this.shrink(used);
  }

  onCommit(changed: number): void {
    if (this.keys !== undefined && changed <= GROWING_ROWS_MAX)
      this.keys = Math.min(this.#keysMax, Math.ceil(1.5 * this.keys));
  }
}
