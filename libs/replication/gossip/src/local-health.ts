const SCORE_MAX = 8;

/**
 * How well this member itself keeps up (Lifeguard, section 4.1). A member that misses answers although the others get
 * them, or that is suspected wrongly, waits longer before it suspects others.
 */
export class LocalHealth {
  #score = 0;

  /** Factor for time-outs: 1 to 9. */
  get patience(): number {
    return 1 + this.#score;
  }

  improved(): void {
    if (this.#score > 0) this.#score--;
  }

  worsened(by = 1): void {
    this.#score = Math.min(SCORE_MAX, this.#score + by);
  }
}
