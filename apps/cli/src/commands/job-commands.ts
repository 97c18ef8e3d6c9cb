import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RestoredBackup } from '@holdfast/backup';
import type { Command } from 'commander';
import { type AdminOptions, adminOptions, openAdmin } from '../admin-connection.ts';
import { ClusterError } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { formatAdvice } from '../format-advice.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import type { HttpConnection } from '../http-connection.ts';
import { parseParameters, wholeNumber } from '../usage-error.ts';
import { addJobScheduleCommands } from './job-schedule-commands.ts';

const POLL_MS = 300;
const LIST_MAX = 200;

/** The displayed fields of a job. */
interface Job {
  readonly id: string;
  readonly kind: string;
  readonly target: string;
  readonly state: 'waiting' | 'running' | 'done' | 'failed' | 'cancelled';
  readonly created_at: string;
  readonly owner: { readonly id: string };
  readonly attempts: number;
  readonly started_at?: string;
  readonly progress?: { readonly done: number; readonly total?: number; readonly unit: string };
  readonly result?: unknown;
  readonly error?: { readonly code: string; readonly message: string };
}

interface ListOptions extends AdminOptions {
  readonly state?: string;
  readonly kind?: string;
  readonly limit: number;
}

interface StartOptions extends AdminOptions {
  readonly wait?: boolean;
}

/** `job`: the jobs of the admin app; `compact`, a short form of one. */
export function addJobCommands(program: Command, output: Output): void {
  const jobs = program.command('job').description('start, follow and cancel jobs of the admin app');
  addJobScheduleCommands(jobs, output);
  const show = ({ json }: AdminOptions, job: Job): void => {
    if (json === true) output.json(job);
    else output.line(formatTable([job]) + formatAttention(job));
  };
  const start = async (kind: string, parameters: object, options: StartOptions): Promise<void> => {
    await using admin = await openAdmin(options);
    const body = JSON.stringify({ kind, parameters });
    const headers = { 'content-type': 'application/json', 'idempotency-key': randomUUID() };
    const job = (await admin.json({ method: 'POST', path: '/v1/jobs', headers, body })) as Job;
    show(options, options.wait === false ? job : await ended(admin, job, output));
  };

  adminOptions(jobs.command('list'))
    .description('jobs, the newest first')
    .option('--state <state>', 'waiting, running, done, failed or cancelled')
    .option('--kind <kind>', 'only jobs of this kind')
    .option('--limit <n>', 'jobs at most', wholeNumber(1, LIST_MAX), 20)
    .action(async (options: ListOptions) => {
      const { state, kind, limit, json } = options;
      await using admin = await openAdmin(options);
      const query = new URLSearchParams({
        limit: String(limit),
        ...(state === undefined ? {} : { state }),
        ...(kind === undefined ? {} : { kind }),
      });
      const page = (await admin.json({ method: 'GET', path: `/v1/jobs?${query.toString()}` })) as {
        readonly jobs: readonly Job[];
      };
      if (json === true) output.json(page.jobs);
      else output.line(formatTable(page.jobs));
    });

  adminOptions(jobs.command('kinds'))
    .description('what jobs can do')
    .action(async (options: AdminOptions) => {
      await using admin = await openAdmin(options);
      const { kinds } = (await admin.json({ method: 'GET', path: '/v1/job-kinds' })) as {
        readonly kinds: readonly {
          readonly name: string;
          readonly description: string;
          readonly parameters: { readonly properties?: object; readonly required?: readonly string[] };
        }[];
      };
      if (options.json === true) return output.json(kinds);
      const rows = kinds.map(({ name, description, parameters: { properties = {}, required = [] } }) => {
        const names = Object.keys(properties).map((one) => (required.includes(one) ? one : `[${one}]`));
        return [name, names.join(' '), description];
      });
      output.line(columns(['kind', 'parameters', 'does'], rows));
    });

  startOptions(jobs.command('start'))
    .description('start a job, and by default wait for its end')
    .argument('<kind>', 'see: holdfast job kinds')
    .argument(
      '[parameters...]',
      'name=value; a value that is JSON is taken as such, so quote a string of digits: to=\'"123"\'',
    )
    .action((kind: string, given: readonly string[], options: StartOptions) =>
      start(kind, parseParameters(given), options),
    );

  startOptions(program.command('compact'))
    .description('free the disk space of deleted and old versions now, on one node after the other')
    .argument('[keyspace]', 'default: all')
    .action((keyspace: string | undefined, options: StartOptions) =>
      start('compaction', { keyspace }, options),
    );

  adminOptions(jobs.command('watch'))
    .description('follow a job until it has ended; exits with 1 when it was not done')
    .argument('<id>')
    .action(async (id: string, options: AdminOptions) => {
      await using admin = await openAdmin(options);
      show(options, await ended(admin, await fetchJob(admin, id), output));
    });

  adminOptions(jobs.command('show'))
    .description('describe a job')
    .argument('<id>')
    .action(async (id: string, options: AdminOptions) => {
      await using admin = await openAdmin(options);
      output.json(await fetchJob(admin, id));
    });

  for (const [action, description] of [
    ['cancel', 'end a job that waits or runs'],
    ['retry', 'run a job again that has failed, from where it had come to'],
  ] as const) {
    adminOptions(jobs.command(action))
      .description(description)
      .argument('<id>')
      .action(async (id: string, options: AdminOptions) => {
        await using admin = await openAdmin(options);
        const path = `/v1/jobs/${encodeURIComponent(id)}:${action}`;
        show(options, (await admin.json({ method: 'POST', path })) as Job);
      });
  }
}

function startOptions(command: Command): Command {
  return adminOptions(command).option('--no-wait', 'do not wait; the job runs in any case');
}

async function fetchJob(admin: HttpConnection, id: string): Promise<Job> {
  return (await admin.json({ method: 'GET', path: `/v1/jobs/${encodeURIComponent(id)}` })) as Job;
}

/** @throws ClusterError when the job has not succeeded */
async function ended(admin: HttpConnection, begun: Job, output: Output): Promise<Job> {
  let job = begun;
  const { id, kind } = begun;
  let bar: Progress | undefined;
  try {
    while (job.state === 'waiting' || job.state === 'running') {
      await sleep(POLL_MS);
      job = await fetchJob(admin, id).catch((error: unknown) => {
        throw error instanceof ClusterError ? toPollError(id, error) : error;
      });
      if (job.progress === undefined) continue;
      const { done, total = 0, unit } = job.progress;
      bar ??= new Progress(output, kind, total, unit);
      bar.update(done, done);
    }
  } finally {
    bar?.[Symbol.dispose]();
  }
  for (const warning of (job.result as { warnings?: readonly string[] } | undefined)?.warnings ?? [])
    output.note(`warning: ${warning}`);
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
    outcome: mayHaveWritten ? 'unknown' : 'not_applied',
  });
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

function formatTable(jobs: readonly Job[]): string {
  return columns(
    ['id', 'kind', 'target', 'state', 'progress', 'attempts', 'created', 'owner'],
    jobs.map((job) => [
      job.id,
      job.kind,
      job.target,
      job.state,
      formatProgress(job),
      job.attempts,
      job.created_at,
      job.owner.id,
    ]),
  );
}

function formatProgress({ progress }: Job): string {
  if (progress === undefined) return '';
  const { done, total, unit } = progress;
  return total === undefined || total === 0 ? `${done} ${unit}` : `${Math.floor((done / total) * 100)}%`;
}

/** What a restore has left to its operator, as `holdfast backup restore` prints it. */
function formatAttention({ result }: Job): string {
  const { attention = [], attention_count: count = 0 } = (result ?? {}) as {
    readonly attention?: RestoredBackup['attention'];
    readonly attention_count?: number;
  };
  const items = attention.map((item) => `\n\n${formatAdvice(item)}`).join('');
  const rest = count - attention.length;
  return rest > 0 ? `${items}\n\n# ${rest} more are in the log of the admin app.` : items;
}
