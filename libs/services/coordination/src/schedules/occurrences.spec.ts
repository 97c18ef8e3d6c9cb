import { expect, it } from 'vitest';
import { takeOccurrences } from './occurrences.ts';

const EVERY_SECOND = { next: (afterMs: number) => 1000 * Math.floor(afterMs / 1000) + 1000 };
const take = (nextAtMs: number, nowMs: number, catchUpMs: number, body = '1') =>
  takeOccurrences(EVERY_SECOND, { body, catchUpMs }, { nextAtMs }, nowMs);

it('takes every occurrence up to the present', () => {
  expect(take(1000, 3000, 2000)).toEqual({
    occurrences: [1000, 2000, 3000],
    checkpoint: { nextAtMs: 4000, lastAtMs: 3000 },
  });
});

it('skips and records the occurrences before the catch-up window', () => {
  expect(take(1000, 5000, 1000)).toEqual({
    occurrences: [4000, 5000],
    checkpoint: { nextAtMs: 6000, lastAtMs: 5000, skipped: { fromMs: 1000, untilMs: 3999 } },
  });
});

it('takes no more than one transaction can enqueue', () => {
  expect(take(1000, 1e6, 1e6).checkpoint.nextAtMs).toBe(101_000);
  expect(take(1000, 1e6, 1e6, 'x'.repeat(16_384)).occurrences).toHaveLength(5);
});
