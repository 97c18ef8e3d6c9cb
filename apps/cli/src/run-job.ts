/** Starts the jobs of the admin app, and follows them. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatCount } from '@holdfast/io';
import { type AdminOptions, openAdmin } from './admin-connection.ts';
import { ClusterError, EXIT } from './cluster-error.ts';
import type { HttpConnection } from './http-connection.ts';
import { catchInterruption } from './interruption.ts';
import type { Output } from './output.ts';
import { Progress } from './progress.ts';

const POLL_MS = 300;

/** The displayed fields of a job. */
export interface Job {
  readonly id: string;
  readonly kind: string;
  readonly parameters?: { readonly dry_run?: boolean };
  readonly target: string;
  readonly state: 'waiting' | 'running' | 'done' | 'failed' | 'cancelled';
  readonly created_at: string;
  readonly owner: { readonly id: string };
  readonly attempts: number;
  readonly started_at?: string;
  readonly progress?: { readonly done: number; readonly total?: number; readonly unit: string };
  readonly result?: unknown;
  readonly error?: { readonly code: string; readonly message: string; readonly outcome?: 'not_applied' };
}

/** The result of a new job, which SIGINT and SIGTERM cancel. @throws ClusterError when it has not succeeded */
export async function runJob<T>(
  options: AdminOptions,
  kind: string,
  parameters: object,
  output: Output,
): Promise<T> {
  await using admin = await openAdmin(options);
  using interruption = catchInterruption();
  const job = await startJob(admin, kind, parameters);
  return (await awaitJob(admin, job, output, interruption.signal)).result as T;
}

export async function startJob(admin: HttpConnection, kind: string, parameters: object): Promise<Job> {
  const body = JSON.stringify({ kind, parameters });
  const headers = { 'content-type': 'application/json', 'idempotency-key': randomUUID() };
  return (await admin.json({ method: 'POST', path: '/v1/jobs', headers, body })) as Job;
}

export async function fetchJob(admin: HttpConnection, id: string): Promise<Job> {
  return (await admin.json({ method: 'GET', path: `/v1/jobs/${encodeURIComponent(id)}` })) as Job;
}

export async function changeJob(admin: HttpConnection, id: string, action: 'cancel' | 'retry'): Promise<Job> {
  return (await admin.json({ method: 'POST', path: `/v1/jobs/${encodeURIComponent(id)}:${action}` })) as Job;
}

/** @param signal cancels the job. Without one, it outlives the command @throws ClusterError when the job has not succeeded */
export async function awaitJob(
  admin: HttpConnection,
  begun: Job,
  output: Output,
  signal?: AbortSignal,
): Promise<Job> {
  let job = begun;
  const { id, kind } = begun;
  let bar: Progress | undefined;
  let isCancelled = false;
  const leave = (): void => {
    output.note(`the job ${id} continues. To stop it: holdfast job cancel ${id}`);
    process.kill(process.pid, 'SIGINT');
  };
  if (signal === undefined) process.once('SIGINT', leave);
  try {
    while (job.state === 'waiting' || job.state === 'running') {
      await sleep(POLL_MS, undefined, isCancelled ? {} : { signal }).catch(async () => {
        isCancelled = true;
        output.note(`cancelling the job ${id}`);
        // It can have ended meanwhile, which the next poll shows.
        await changeJob(admin, id, 'cancel').catch((error: unknown) => {
          if (!(error instanceof ClusterError)) throw error;
          if (error.status !== 409) throw toPollError(id, error);
        });
      });
      job = await fetchJob(admin, id).catch((error: unknown) => {
        throw error instanceof ClusterError ? toPollError(id, error) : error;
      });
      if (job.progress === undefined) continue;
      const { done, total = 0, unit } = job.progress;
      bar ??= new Progress(output, kind, total, unit);
      bar.update(done, done);
    }
  } finally {
    process.off('SIGINT', leave);
    bar?.[Symbol.dispose]();
  }
  for (const warning of (job.result as { warnings?: readonly string[] } | undefined)?.warnings ?? [])
    output.note(`warning: ${warning}`);
  const finding = describeFinding(job);
  if (finding !== undefined) {
    output.note(finding);
    process.exitCode = EXIT.refused;
  }
  if (job.state === 'done') return job;
  const { code, message } = job.error ?? { code: 'HF_CANCELLED', message: 'it was not seen to its end' };
  const detail = `the job ${id} ${job.state === 'failed' ? 'has failed' : 'was cancelled'}: ${message}`;
  // A cancelled attempt can have done a part of the work, or all of it before its process ended. So can a restore or a statement that has made progress.
  const mayHaveWritten =
    job.state === 'cancelled'
      ? job.started_at !== undefined
      : ['restore', 'statement'].includes(job.kind) && (job.progress?.done ?? 0) > 0;
  throw new ClusterError({
    status: 409,
    code,
    detail,
    outcome:
      (job.state === 'failed' ? job.error?.outcome : undefined) ??
      (mayHaveWritten ? 'unknown' : 'not_applied'),
  });
}

/** What is wrong according to a check that has run to its end. */
export function describeFinding({ id, result }: Pick<Job, 'id' | 'result'>): string | undefined {
  const {
    agrees,
    invalid_rows: invalid = 0,
    absent = [],
  } = (result ?? {}) as { agrees?: boolean; invalid_rows?: number; absent?: readonly number[] };
  const details = `see holdfast job show ${id}`;
  if (agrees === false) return `the index differs from the rows: ${details}`;
  if (invalid > 0)
    return `${formatCount(invalid, 'row')} ${invalid === 1 ? 'violates' : 'violate'} the schema: ${details}`;
  return absent.length > 0 ? `these nodes were not checked: ${absent.join(', ')}` : undefined;
}

/** The outcome of a poll is not that of the job, which must not be started a second time. */
function toPollError(id: string, { problem, status }: ClusterError): ClusterError {
  const reason = String(problem['detail'] ?? problem['title']);
  const detail = `the job ${id} continues, but could not be followed (${reason}): holdfast job watch ${id}`;
  return new ClusterError({
    ...problem,
    status: status || 504,
    detail,
    outcome: 'unknown',
    retryable: false,
  });
}
