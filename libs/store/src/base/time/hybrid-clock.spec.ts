import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HybridClock } from './hybrid-clock.ts';
import { REVISION_EPOCH_MS, revisionOfWallMs, wallMsOfRevision } from '@holdfast/wire';

const clockAt = (nowMs: () => number): HybridClock => new HybridClock({ nowMs, observe: () => undefined });

describe('HybridClock', () => {
  it('gives strictly growing revisions whatever the wall clock does and whatever it observes', async () => {
    const step = fc.record({
      wallMs: fc.integer({ min: REVISION_EPOCH_MS - 1e6, max: REVISION_EPOCH_MS + 1e12 }),
      observed: fc.integer({ min: 0, max: 2 ** 51 }),
      count: fc.integer({ min: 1, max: 4094 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 50 }), (steps) => {
        let wall = 0;
        const clock = clockAt(() => wall);
        let highest = 0;
        for (const { wallMs, observed, count } of steps) {
          wall = wallMs;
          clock.observe(observed);
          highest = Math.max(highest, observed);
          const first = clock.stamp(count);
          expect(first).toBeGreaterThan(highest);
          expect(Number.isSafeInteger(first + count - 1)).toBe(true);
          highest = first + count - 1;
          expect(clock.read()).toBe(highest);
        }
      }),
    );
  });

  it('follows the wall clock when nothing is ahead of it', () => {
    const now = REVISION_EPOCH_MS + 123_456_789;
    const clock = clockAt(() => now);
    expect(clock.stamp(1)).toBe(revisionOfWallMs(now));
    expect(wallMsOfRevision(clock.stamp(1))).toBe(now);
  });

  it('gives restored rows a revision that the writes of another node skip', async () => {
    const count = fc.oneof(fc.constantFrom(1, 2, 4093, 4094), fc.integer({ min: 1, max: 4094 }));
    await fc.assert(
      fc.property(fc.array(count), (counts) => {
        const [restoring, writing] = [clockAt(() => 0), clockAt(() => 0)];
        const restored = Array.from({ length: counts.length + 1 }, () => restoring.stamp(2, true)).flatMap(
          (first) => [first, first + 1],
        );
        expect(new Set(restored).size).toBe(restored.length);
        for (const ops of counts) {
          const first = writing.stamp(ops);
          expect(restored.filter((revision) => first <= revision && revision < first + ops)).toEqual([]);
        }
      }),
    );
  });

  it('refuses a mark that is no 53-bit integer', () => {
    const clock = clockAt(() => 0);
    expect(() => clock.observe(Number.NaN)).toThrow();
    expect(() => clock.observe(2 ** 53)).toThrow();
  });
});
