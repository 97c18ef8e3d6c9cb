import type { Clock } from '@holdfast/io';
import { createLogger } from '@holdfast/telemetry';
import { expect, it, vi } from 'vitest';
import type { JobClaim } from '../record/job-claim.ts';
import { RunningJob } from './running-job.ts';

it('stops and logs a warning when its lease ends, even if no request to renew it has returned', () => {
  let nowMs = 500;
  let tick = (): void => undefined;
  const clock = {
    monotonicMs: () => nowMs,
    schedule(_delayMs: number, task: () => void) {
      tick = task;
      return () => undefined;
    },
  } as unknown as Clock;
  const claim = {
    job: { id: 'a', fence: 1 },
    update: () => new Promise(() => undefined),
  } as unknown as JobClaim;
  const log = createLogger({ app: 'admin', level: 'silent' });
  const warn = vi.spyOn(log, 'warn');
  // The response to the claim took half a second.
  const running = new RunningJob({ claim, claimedAtMs: 0, clock, leaseMs: 3000, log });
  const stoppedAt = (ms: number): unknown => {
    nowMs = ms;
    tick();
    return running.stopped;
  };
  expect([1500, 2999, 3000, 4000].map(stoppedAt)).toEqual([undefined, undefined, 'lost', 'lost']);
  expect(running.signal.aborted).toBe(true);
  expect(warn.mock.calls).toMatchObject([
    [{ job: 'a', unrenewedMs: 3000 }, 'another process may take over a job'],
  ]);
});
