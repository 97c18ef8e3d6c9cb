/** Buckets of a histogram: `count` durations are at most `upToMs`, and longer than the bound of the previous bucket. */
export type Buckets = readonly (readonly [upToMs: number, count: number])[];

/** The difference between two readings of the same buckets. After a restart of the process: the new reading. */
export function since(earlier: Buckets, now: Buckets): Buckets {
  const before = new Map(earlier);
  const more = now.map(([upToMs, count]): [number, number] => [upToMs, count - (before.get(upToMs) ?? 0)]);
  const isRestarted = more.some(([, count]) => count < 0) || earlier.length > now.length;
  return (isRestarted ? now : more).filter(([, count]) => count > 0);
}

/** Adds the buckets of several sources. */
export function together(all: readonly Buckets[]): Buckets {
  const sums = new Map<number, number>();
  for (const [upToMs, count] of all.flat()) sums.set(upToMs, (sums.get(upToMs) ?? 0) + count);
  return [...sums].toSorted(([a], [b]) => a - b);
}

/** The ratio of the upper to the lower bound of a bucket: in `Latencies`, and in the histograms of metrics. */
export const BUCKET_WIDTH = { fine: 2 ** 0.25, coarse: 2 } as const;

/**
 * The `q`-quantile of the durations, in milliseconds; null without any. Durations are assumed to be evenly distributed
 * within a bucket.
 */
export function quantile(buckets: Buckets, q: number, width: number = BUCKET_WIDTH.fine): number | null {
  const total = buckets.reduce((sum, [, count]) => sum + count, 0);
  if (total === 0) return null;
  const rank = q * total;
  let passed = 0;
  for (const [upToMs, count] of buckets) {
    if (passed + count >= rank) return upToMs * (1 - (1 - 1 / width) * (1 - (rank - passed) / count));
    passed += count;
  }
  return buckets.at(-1)?.[0] ?? null;
}
