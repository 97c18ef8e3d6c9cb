import type { Command } from 'commander';
import { type AdminOptions, adminOptions, openAdmin } from '../admin-connection.ts';
import { columns } from '../columns.ts';
import { formatAttention } from '../format-advice.ts';
import type { HttpConnection } from '../http-connection.ts';
import type { Output } from '../output.ts';
import { awaitJob, changeJob, fetchJob, type Job, startJob } from '../run-job.ts';
import { parseParameters, wholeNumber } from '../usage-error.ts';
import { addJobScheduleCommands } from './job-schedule-commands.ts';

const LIST_MAX = 200;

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
    else output.line(formatTable([job]) + formatAttention(job.result ?? {}));
  };
  const follow = async (
    options: StartOptions,
    begin: (admin: HttpConnection) => Promise<Job>,
  ): Promise<void> => {
    await using admin = await openAdmin(options);
    const job = await begin(admin);
    show(options, options.wait === false ? job : await awaitJob(admin, job, output));
  };
  const start = (kind: string, parameters: object, options: StartOptions): Promise<void> =>
    follow(options, (admin) => startJob(admin, kind, parameters));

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
    .action((id: string, options: AdminOptions) => follow(options, (admin) => fetchJob(admin, id)));

  adminOptions(jobs.command('show'))
    .description('describe a job')
    .argument('<id>')
    .action(async (id: string, options: AdminOptions) => {
      await using admin = await openAdmin(options);
      output.json(await fetchJob(admin, id));
    });

  adminOptions(jobs.command('cancel'))
    .description('end a job that waits or runs')
    .argument('<id>')
    .action(async (id: string, options: AdminOptions) => {
      await using admin = await openAdmin(options);
      show(options, await changeJob(admin, id, 'cancel'));
    });

  startOptions(jobs.command('retry'))
    .description(
      'run a job again that has failed, from where it had come to, and by default wait for its end',
    )
    .argument('<id>')
    .action((id: string, options: StartOptions) => follow(options, (admin) => changeJob(admin, id, 'retry')));
}

function startOptions(command: Command): Command {
  return adminOptions(command).option('--no-wait', 'do not wait; the job runs in any case');
}

function formatTable(jobs: readonly Job[]): string {
  return columns(
    ['id', 'kind', 'target', 'state', 'progress', 'attempts', 'created', 'owner'],
    jobs.map((job) => [
      job.id,
      job.parameters?.dry_run === true ? `${job.kind} (dry run)` : job.kind,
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
