import { expect, it } from 'vitest';
import { ROUND_COST_MS, runPart } from '../../testing/stress-parts.ts';
import { allocateRateLimit, SharedRateLimit } from './shared-rate-limit.ts';

it('adds up what all threads spend', async () => {
  const memory = allocateRateLimit();
  const rounds = 10_000;
  await Promise.all([1, 2, 3].map(() => runPart({ kind: 'rate-limit', memory, rounds })));
  expect(new SharedRateLimit(memory, 0, 0, () => 0).spend(0)).toBe(3 * rounds * ROUND_COST_MS);
});

it.each([0, 60_000, 365 * 86_400_000])(
  'lets unused time be caught up, but no more than the burst, after an uptime of %d ms',
  (uptimeMs) => {
    // Most of these readings are rounded when the burst is subtracted.
    for (let step = 0; step < 100; step++) {
      let nowMs = uptimeMs + step * 0.123_457;
      const limit = new SharedRateLimit(allocateRateLimit(), 1e6, 0, () => nowMs);
      expect(limit.spend(1e6)).toBe(0);
      expect(limit.spend(1e6)).toBe(1e6);
      nowMs += 1e7;
      expect(limit.spend(1e6)).toBe(0);
    }
  },
);

it('does not wait each time for a thread that has ended with the lock', () => {
  const memory = allocateRateLimit();
  const lock = new Int32Array(memory, 0, 1);
  lock[0] = 1;
  let nowMs = 0;
  const limit = new SharedRateLimit(memory, 0, 0, () => nowMs);
  expect(limit.spend(1e6)).toBe(0);
  lock[0] = 0;
  // The lock is not tried again yet.
  expect(limit.spend(1e6)).toBe(0);
  nowMs += 1000;
  expect(limit.spend(1e6)).toBe(1e6);
});
