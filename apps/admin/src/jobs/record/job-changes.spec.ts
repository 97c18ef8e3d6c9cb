import { Prng } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import {
  ATTEMPTS_MAX,
  cancelRequested,
  claimed,
  failed,
  finished,
  givenBack,
  newJob,
  retryRequested,
} from './job-changes.ts';
import { isUntouched, JOB_ID, newJobId } from './job-record.ts';

const asked = {
  id: 'x',
  kind: 'test',
  parameters: {},
  target: 't',
  owner: { id: 'root', tenant: 'root' },
  schedule: undefined,
};
const waiting = newJob(asked, 1000);
const random = new Prng(1);

describe('a job', () => {
  it('has an id that sorts by time', () => {
    const ids = [1, 1_700_000_000_000, 1_700_000_000_001, 32_503_680_000_000].map(newJobId);
    expect(ids).toEqual(ids.toSorted());
    for (const id of ids) expect(id).toMatch(JOB_ID);
  });

  it('gets a new fence with every claim, and loses no attempt to a process that stops in order', () => {
    const first = claimed(waiting, 'a', 2000);
    const second = claimed(givenBack(first, 3000), 'b', 4000);
    expect(second).toMatchObject({ fence: 2, attempts: 1, runner: 'b', startedAtMs: 2000 });
  });

  it('shows complete progress when it is done, even if its total was an estimate', () => {
    const job = { ...claimed(waiting, 'a', 0), progress: { done: 7, total: 9, unit: 'bytes' } };
    expect(finished(job, {}, 1).progress).toEqual({ done: 7, total: 7, unit: 'bytes' });
  });

  it('waits longer after each failure, half an hour in all, and then gives up', () => {
    let job = waiting;
    const waits: number[] = [];
    for (let i = 0; i < ATTEMPTS_MAX; i++) {
      job = failed(claimed(job, 'a', 0), new Error('no'), 0, random);
      if (job.state === 'waiting') waits.push(job.dueAtMs);
    }
    expect(job).toMatchObject({ state: 'failed', attempts: ATTEMPTS_MAX, error: { message: 'no' } });
    expect(waits).toHaveLength(ATTEMPTS_MAX - 1);
    expect(waits[0]).toBeLessThanOrEqual(5000);
    const sum = waits.reduce((all, one) => all + one);
    expect(sum).toBeGreaterThan(900_000);
  });

  it('fails at once when another attempt would fail, too', () => {
    const job = claimed(waiting, 'a', 0);
    expect(failed(job, new HoldfastError('HF_INDEX_NOT_FOUND'), 0, random).state).toBe('failed');
    // A damaged backup, and a keyspace with rows already. A damaged table of a node is repaired.
    for (const code of ['HF_CORRUPTION', 'HF_CONFLICT'] as const) {
      expect(failed(job, new HoldfastError(code, { retryable: false }), 0, random).state).toBe('failed');
      expect(failed(job, new HoldfastError(code), 0, random).state).toBe('waiting');
    }
    expect(failed(job, new HoldfastError('HF_UNAVAILABLE'), 0, random).state).toBe('waiting');
    expect(failed(job, new HoldfastError('HF_INTERNAL'), 0, random).state).toBe('waiting');
  });

  it('counts as not applied only if all its runs were refused, and its kind can tell', () => {
    const fail = (job, outcome, reportsOutcome = true) =>
      failed(job, new HoldfastError('HF_CONFLICT', { outcome }), 0, random, reportsOutcome);
    const retry = (job) => claimed(retryRequested(job, 0), 'b', 0);
    const first = claimed(waiting, 'a', 0);
    const refused = fail(first, 'not_applied');
    expect(isUntouched(refused)).toBe(true);
    expect(isUntouched(fail(retry(refused), 'not_applied'))).toBe(true);
    expect(isUntouched(retry(refused))).toBe(false);
    expect(isUntouched(fail(first, 'not_applied', false))).toBe(false);
    expect(isUntouched(fail(retry(fail(first, 'unknown')), 'not_applied'))).toBe(false);
    for (const interrupted of [first, retry(refused)])
      expect(isUntouched(fail(claimed(givenBack(interrupted, 0), 'c', 0), 'not_applied'))).toBe(false);
  });

  it('is cancelled at once while it waits, and by its process while it runs', () => {
    expect(cancelRequested(waiting, 5)).toMatchObject({ state: 'cancelled', endedAtMs: 5 });
    const running = claimed(waiting, 'a', 0);
    expect(cancelRequested(running, 5)).toMatchObject({ state: 'running', isCancelled: true });
    const done = finished(running, 1, 6);
    expect(cancelRequested(done, 7)).toBe(done);
  });

  it('runs again from its checkpoint when that is requested', () => {
    const running = { ...claimed(waiting, 'a', 0), checkpoint: { at: 3 } };
    const over = failed(running, new HoldfastError('HF_BAD_REQUEST'), 0, random);
    expect(retryRequested(over, 9)).toMatchObject({
      state: 'waiting',
      dueAtMs: 9,
      attempts: 0,
      checkpoint: { at: 3 },
    });
    expect(() => retryRequested(running, 9)).toThrow(/running/);
  });
});
