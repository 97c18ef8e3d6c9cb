import { expect, it } from 'vitest';
import { restAfterStep } from './pace.ts';

it('pauses in proportion to the step, within a limit, and less the longer the split takes', () => {
  expect([10, 20, 1000].map((stepMs) => restAfterStep(stepMs, 0))).toEqual([50, 100, 300]);
  expect([60_000, 120_000, 600_000].map((elapsedMs) => restAfterStep(20, elapsedMs))).toEqual([50, 0, 0]);
});
