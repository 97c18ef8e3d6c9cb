/**
 * A token bucket with a refill of `perSecond` tokens and a capacity for `burstSeconds` (at least one token). In any period,
 * at most `perSecond x (seconds + burstSeconds)` tokens are used, except for debts.
 */
export class TokenBucket {
  readonly perSecond: number;
  readonly capacity: number;
  #level: number;
  #atMs: number;

  /** @param nowMs of a monotonic clock, here and in all methods */
  constructor(perSecond: number, nowMs: number, burstSeconds = 1) {
    this.perSecond = perSecond;
    this.capacity = Math.max(1, perSecond * burstSeconds);
    this.#level = this.capacity;
    this.#atMs = nowMs;
  }

  /** Available tokens; negative for a debt. */
  level(nowMs: number): number {
    if (nowMs > this.#atMs) {
      this.#level = Math.min(this.capacity, this.#level + ((nowMs - this.#atMs) / 1000) * this.perSecond);
      this.#atMs = nowMs;
    }
    return this.#level;
  }

  /** Uses `amount` tokens. This can create a debt, which must be paid first. A negative amount is a refund. */
  spend(nowMs: number, amount: number): void {
    this.#level = Math.min(this.capacity, this.level(nowMs) - amount);
  }

  /** Milliseconds until `amount` tokens are available, 0 = now; infinite if it exceeds the capacity. */
  waitMs(nowMs: number, amount: number): number {
    if (amount > this.capacity) return Number.POSITIVE_INFINITY;
    const missing = amount - this.level(nowMs);
    return missing <= 0 ? 0 : (missing / this.perSecond) * 1000;
  }
}
