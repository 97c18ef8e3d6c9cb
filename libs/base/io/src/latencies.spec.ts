import { describe, expect, it } from 'vitest';
import { Latencies } from './latencies.ts';

describe('latencies', () => {
  it('are counted in the bucket that holds them, a fifth wide', () => {
    const latencies = new Latencies();
    for (const ms of [0, 0.05, 1, 1.05, 3, 500]) latencies.add(ms);
    latencies.add(3.1, 10);
    const buckets = latencies.buckets();
    expect(buckets.reduce((sum, [, count]) => sum + count, 0)).toBe(16);
    expect(buckets[0]).toEqual([1 / 16, 2]);
    for (const ms of [1, 1.05, 3, 500]) {
      const [upToMs = 0] = buckets.find(([bound]) => bound >= ms) ?? [];
      expect(upToMs / ms).toBeLessThan(1.2);
    }
    expect(latencies.sumMs).toBeCloseTo(536.1);
  });

  it('have a last bucket for all longer times', () => {
    const latencies = new Latencies();
    latencies.add(1e9);
    latencies.add(Number.POSITIVE_INFINITY);
    expect(latencies.buckets()).toEqual([[2 ** 17, 2]]);
  });
});
