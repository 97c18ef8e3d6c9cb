/** Parameters of a {@link RetryBudget}. */
export interface RetryBudgetOptions {
  /** Most retries at once. */
  readonly capacity: number;
  /** The part of a retry that each success adds. */
  readonly earnedPerSuccess: number;
}

/**
 * A token bucket that limits retries in proportion to successes: when most requests fail, retries are a small fraction
 * of the load instead of a multiple. Redirects and searches for a leader have other limits and cost nothing here.
 */
export class RetryBudget {
  readonly #capacity: number;
  readonly #earned: number;
  #tokens: number;
  /** The tenant of the last retry, and its retries in a row, less what successes have earned since. */
  #last = 0;
  #inRow = 0;

  constructor(options: RetryBudgetOptions) {
    this.#capacity = options.capacity;
    this.#earned = options.earnedPerSuccess;
    this.#tokens = options.capacity;
  }

  /** Available retries, without fractions. */
  get tokens(): number {
    return this.#tokens;
  }

  succeeded(): void {
    const tokens = this.#tokens + this.#earned;
    this.#tokens = tokens > this.#capacity ? this.#capacity : tokens;
    if (this.#inRow > 0) this.#inRow = Math.max(0, this.#inRow - this.#earned);
  }

  /**
   * Uses one retry; false when there is none.
   * @param tenant can use as many in a row as it leaves for others; 0: there are no others
   */
  spend(tenant = 0): boolean {
    if (this.#tokens < 1) return false;
    if (tenant !== this.#last) this.#inRow = 0;
    this.#last = tenant;
    if (tenant !== 0) {
      if (this.#inRow + 1 > this.#tokens) return false;
      this.#inRow++;
    }
    this.#tokens -= 1;
    return true;
  }
}
