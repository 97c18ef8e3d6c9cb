import { expect, it } from 'vitest';
import { FLOW_TARGET_MS, FLOW_WINDOW_BYTES } from '../limits.ts';
import { CongestionWindow } from './congestion-window.ts';

const { min, initial, max } = FLOW_WINDOW_BYTES;

/** The window after many round trips to a cluster at this distance, which serves so many bytes in a millisecond. */
function converge(roundTripMs: number, bytesPerMs: number): number {
  const window = new CongestionWindow(1000);
  for (let [round, nowMs] = [0, 0]; round < 100; round++) {
    const { bytes } = window;
    const sentAtMs = nowMs;
    nowMs += Math.max(roundTripMs, bytes / bytesPerMs);
    for (let part = 0; part < 16; part++) window.answered(bytes / 16, sentAtMs, nowMs);
  }
  return window.bytes;
}

it.each([1000, 10_000, 50_000])(
  'holds what a cluster with %i bytes per ms serves within the target',
  (rate) => {
    expect(converge(1, rate) / rate).toBeCloseTo(FLOW_TARGET_MS, 0);
  },
);

it('fills the path to a cluster that is further away than the target', () => {
  expect(converge(300, 10_000)).toBeGreaterThanOrEqual(300 * 10_000);
});

it('stays within its limits', () => {
  expect([converge(1, 10), converge(1, 10 ** 7)]).toEqual([min, max]);
});

it('is halved once by the refusals of calls that were sent together', () => {
  const window = new CongestionWindow(1000);
  for (let call = 0; call < 10; call++) window.refused(0, 5);
  expect(window.bytes).toBe(initial / 2);
  window.refused(5, 10);
  expect(window.bytes).toBe(initial / 4);
});
