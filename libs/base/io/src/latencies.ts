/** Upper bound of the first bucket, in milliseconds. */
const FIRST_MS = 1 / 16;
/** Buckets for each doubling: a quantile is off by a tenth at most. */
const STEPS = 4;
/** The last bucket begins at two minutes. */
const BUCKETS = 21 * STEPS + 1;

/** So many measurements took at most `upToMs` milliseconds, and more than the bucket before. */
export type LatencyBucket = readonly [upToMs: number, count: number];

/** Counts durations in buckets that grow by a constant factor. Counting costs a logarithm and an addition. */
export class Latencies {
  readonly #counts = new Float64Array(BUCKETS);
  #sumMs = 0;

  /** @param count how many took so long */
  add(elapsedMs: number, count = 1): void {
    const step = elapsedMs <= FIRST_MS ? 0 : Math.ceil(Math.log2(elapsedMs / FIRST_MS) * STEPS);
    this.#counts[Math.min(step, BUCKETS - 1)] += count;
    this.#sumMs += elapsedMs * count;
  }

  /** Of everything that was ever added. */
  get sumMs(): number {
    return this.#sumMs;
  }

  /** How many were ever added. */
  get count(): number {
    return this.#counts.reduce((sum, count) => sum + count, 0);
  }

  /** Those that are not empty, from short to long; the last one has no bound in truth. */
  buckets(): readonly LatencyBucket[] {
    const buckets: LatencyBucket[] = [];
    for (let i = 0; i < BUCKETS; i++) {
      const count = this.#counts[i];
      if (count > 0) buckets.push([FIRST_MS * 2 ** (i / STEPS), count]);
    }
    return buckets;
  }
}
