import type { Clock } from '@holdfast/io';
import { createLogger } from '@holdfast/telemetry';
import { expect, it } from 'vitest';
import type { JobClaim } from '../record/job-claim.ts';
import { RunningJob } from './running-job.ts';

it('stops when its lease ends, even if no request to renew it has returned', () => {
  let nowMs = 500;
  let tick = (): void => undefined;
  const clock = {
    monotonicMs: () => nowMs,
    schedule(_delayMs: number, task: () => void) {
      tick = task;
      return () => undefined;
    },
  } as unknown as Clock;
  const claim = { job: { fence: 1 }, update: () => new Promise(() => undefined) } as unknown as JobClaim;
  const log = createLogger({ app: 'admin', level: 'silent' });
  // The response to the claim took half a second.
  const running = new RunningJob({ claim, claimedAtMs: 0, clock, leaseMs: 3000, log });
  const stoppedAt = (ms: number): unknown => {
    nowMs = ms;
    tick();
    return running.stopped;
  };
  expect([1500, 2999, 3000].map(stoppedAt)).toEqual([undefined, undefined, 'lost']);
  expect(running.signal.aborted).toBe(true);
});
