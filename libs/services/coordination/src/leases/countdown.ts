/** The clock of a reaper may run faster than that of a holder by this share. */
const DRIFT = 0.02;
/** An interruption of this length restarts every countdown, in milliseconds. */
const OUTAGE_MS = 2000;

interface Entry {
  readonly revision: number;
  readonly ttlMs: number;
  endsAtMs: number;
}

/**
 * Decides which leases have expired. The time to live of a lease is counted by one monotonic clock from the moment when its latest
 * renewal was seen, which is after the holder sent it. So no lease ends early, whatever wall clocks show, and whoever counted before.
 */
export class Countdowns {
  readonly #entries = new Map<string, Entry>();
  /** No lease ends before this. */
  #earliestMs = Number.POSITIVE_INFINITY;

  get size(): number {
    return this.#entries.size;
  }

  /** The record of a lease was seen at this revision. */
  renewed(key: string, revision: number, ttlMs: number, nowMs: number): void {
    if (revision <= (this.#entries.get(key)?.revision ?? 0)) return;
    const endsAtMs = nowMs + ttlMs * (1 + DRIFT);
    this.#entries.set(key, { revision, ttlMs, endsAtMs });
    this.#earliestMs = Math.min(this.#earliestMs, endsAtMs);
  }

  ended(key: string): void {
    this.#entries.delete(key);
  }

  /**
   * The cluster has not answered for `gapMs`, so holders may have been unable to renew. They get a whole time to live. A gap that
   * is short for a lease is ignored, because the brief delays of a busy cluster would otherwise keep a long lease alive for ever.
   */
  interrupted(gapMs: number, nowMs: number): void {
    for (const entry of this.#entries.values())
      if (gapMs >= Math.min(OUTAGE_MS, entry.ttlMs / 4)) entry.endsAtMs = nowMs + entry.ttlMs * (1 + DRIFT);
  }

  /** The records and revisions of the leases that have expired. */
  findExpired(nowMs: number): readonly (readonly [key: string, revision: number])[] {
    if (nowMs < this.#earliestMs) return [];
    const expired: [string, number][] = [];
    this.#earliestMs = Number.POSITIVE_INFINITY;
    for (const [key, { revision, endsAtMs }] of this.#entries) {
      if (endsAtMs <= nowMs) expired.push([key, revision]);
      this.#earliestMs = Math.min(this.#earliestMs, endsAtMs);
    }
    return expired;
  }
}
