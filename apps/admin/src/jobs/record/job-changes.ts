import { equalJitterMs, type Random } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { isOpen, type JobRecord } from './job-record.ts';

/**
 * Attempts before a job has failed permanently.
 *
 * With the waits between them, jobs survive an outage of half an hour.
 */
export const ATTEMPTS_MAX = 10;
/** Permanent server errors: damage, and missing configuration. */
const FINAL: ReadonlySet<string> = new Set(['HF_CORRUPTION', 'HF_UNSUPPORTED']);
/** Wait after a failed attempt, in milliseconds; doubles each time. */
const RETRY_MS = { base: 5000, cap: 600_000 };

type NewJob = Pick<JobRecord, 'id' | 'kind' | 'parameters' | 'target' | 'owner' | 'schedule'>;

export function newJob(request: NewJob, nowMs: number, dueAtMs = nowMs): JobRecord {
  return { ...request, state: 'waiting', createdAtMs: nowMs, dueAtMs, attempts: 0, fence: 0 };
}

/** Assigns the job to `runner`, with a higher fence than before. */
export function claimed(job: JobRecord, runner: string, nowMs: number): JobRecord {
  const { attempts, fence, startedAtMs = nowMs } = job;
  return {
    ...job,
    isPaused: undefined,
    state: 'running',
    runner,
    startedAtMs,
    attempts: attempts + 1,
    fence: fence + 1,
  };
}

export function finished(job: JobRecord, result: unknown, nowMs: number): JobRecord {
  const { checkpoint: _, error: _error, ...rest } = job;
  // The total of a running job can be an estimate.
  const progress =
    job.progress?.total === undefined ? job.progress : { ...job.progress, total: job.progress.done };
  return { ...rest, ...(progress && { progress }), state: 'done', result, endedAtMs: nowMs };
}

/**
 * Schedules another attempt with an increasing delay, unless there were too many or the error is permanent.
 *
 * @param reportsOutcome whether the outcome of the error is that of the whole run
 */
export function failed(
  job: JobRecord,
  thrown: unknown,
  nowMs: number,
  random: Random,
  reportsOutcome = false,
): JobRecord {
  // The error says nothing about what an earlier run has done.
  const wasUntouched = (job.error?.untouchedUntil ?? 0) === job.fence - 1;
  const isRefused = reportsOutcome && thrown instanceof HoldfastError && thrown.outcome === 'not_applied';
  const error = {
    ...describeReason(thrown),
    atMs: nowMs,
    ...(wasUntouched && isRefused && { untouchedUntil: job.fence }),
  };
  if (isFinal(thrown) || job.attempts >= ATTEMPTS_MAX) {
    return { ...job, state: 'failed', error, endedAtMs: nowMs };
  }
  return { ...job, state: 'waiting', error, dueAtMs: nowMs + retryDelayMs(job.attempts, random) };
}

/** The process stops in an orderly way, so another one can continue immediately. */
export function givenBack(job: JobRecord, nowMs: number): JobRecord {
  return { ...job, state: 'waiting', dueAtMs: nowMs, attempts: job.attempts - 1 };
}

/** The job has had its turn, or has used up the rate limits of its owner until `dueAtMs`. */
export function paused(job: JobRecord, dueAtMs: number, nowMs: number): JobRecord {
  return job.isCancelled === true ? cancelled(job, nowMs) : { ...givenBack(job, dueAtMs), isPaused: true };
}

/** Cancels a job because the credential of its owner has ended. */
export function orphaned(job: JobRecord, nowMs: number): JobRecord {
  if (!isOpen(job)) return job;
  const message =
    'The credential of the owner was revoked, has expired or has signed out. Retry the job with a valid one.';
  return { ...cancelRequested(job, nowMs), error: { code: 'HF_UNAUTHENTICATED', message, atMs: nowMs } };
}

export function cancelled(job: JobRecord, nowMs: number): JobRecord {
  return { ...job, state: 'cancelled', endedAtMs: nowMs };
}

/** Ends a waiting job immediately. A running one ends when its process reads the change. Completed jobs stay unchanged. */
export function cancelRequested(job: JobRecord, nowMs: number): JobRecord {
  if (!isOpen(job)) return job;
  return job.state === 'waiting' ? cancelled(job, nowMs) : { ...job, isCancelled: true };
}

/** Schedules a failed job again from its checkpoint. @throws HoldfastError HF_CONFLICT when it has not failed. */
export function retryRequested(job: JobRecord, nowMs: number): JobRecord {
  const { endedAtMs: _, isCancelled: _cancelled, ...rest } = job;
  if (job.state === 'waiting') return { ...job, dueAtMs: nowMs };
  if (job.state === 'failed' || job.state === 'cancelled') {
    return { ...rest, state: 'waiting', dueAtMs: nowMs, attempts: 0 };
  }
  throw new HoldfastError('HF_CONFLICT', { detail: `the job is ${job.state}`, retryable: false });
}

/** Jobs that failed together are repeated at different times, because a part of the delay is random. */
function retryDelayMs(attempts: number, random: Random): number {
  return Math.round(equalJitterMs(RETRY_MS, attempts - 1, random));
}

/** Whether another attempt would fail in the same way. */
function isFinal(thrown: unknown): boolean {
  if (!(thrown instanceof HoldfastError) || thrown.retryable) return false;
  return thrown.info.status < 500 || FINAL.has(thrown.code);
}

function describeReason(thrown: unknown): { readonly code: string; readonly message: string } {
  if (thrown instanceof HoldfastError) {
    return { code: thrown.code, message: thrown.detail ?? thrown.info.title };
  }
  return { code: 'HF_INTERNAL', message: thrown instanceof Error ? thrown.message : String(thrown) };
}
