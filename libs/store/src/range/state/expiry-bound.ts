/** No key of the range expires before this time. Maintained by all replicas, used by the leader. */
export class ExpiryBound {
  /** Milliseconds since 1970; 0: unknown, infinite: no key expires. */
  earliestMs = 0;

  lower(dueMs: number): void {
    if (dueMs < this.earliestMs) this.earliestMs = dueMs;
  }
}
