import type { Command } from 'commander';
import { type AdminOptions, adminOptions, openAdmin } from '../admin-connection.ts';
import { columns } from '../columns.ts';
import type { Output } from '../output.ts';
import { OWNER_OPTION } from '../owner-option.ts';
import { duration, parseParameters, UsageError } from '../usage-error.ts';

interface Schedule {
  readonly name: string;
  readonly kind: string;
  readonly cron?: string;
  readonly time_zone?: string;
  readonly every_seconds?: number;
  readonly next_at: string;
  readonly last_job?: string;
  readonly owner: { readonly id: string };
  readonly failure?: string;
}

export interface TimingOptions {
  readonly cron?: string;
  readonly timeZone?: string;
  readonly every?: number;
  readonly ownerKey?: string;
}

interface SetOptions extends AdminOptions, TimingOptions {}

/** `job schedule`: the schedules whose occurrences start jobs of the admin app. */
export function addJobScheduleCommands(job: Command, output: Output): void {
  const schedules = job.command('schedule').description('jobs that are started regularly');
  const show = (all: readonly Schedule[]): void => output.line(scheduleTable(all));

  adminOptions(schedules.command('list'))
    .description('all schedules, and when each is due')
    .action(async (options: AdminOptions) => {
      await using admin = await openAdmin(options);
      const answer = await admin.json({ method: 'GET', path: '/v1/schedules' });
      const { schedules: all } = answer as { readonly schedules: readonly Schedule[] };
      if (options.json === true) output.json(all);
      else show(all);
    });

  timingOptions(adminOptions(schedules.command('set')))
    .description('make or replace a schedule')
    .argument('<name>')
    .argument('<kind>', 'of the jobs; see: holdfast job kinds')
    .argument('[parameters...]', 'name=value; a value that is JSON is taken as such')
    .action(async (name: string, kind: string, given: readonly string[], options: SetOptions) => {
      const schedule = await putSchedule(options, name, { kind, parameters: parseParameters(given) });
      if (options.json === true) output.json(schedule);
      else show([schedule]);
    });

  adminOptions(schedules.command('delete'))
    .description('delete a schedule, but not its jobs')
    .argument('<name>')
    .action(async (name: string, options: AdminOptions) => {
      await using admin = await openAdmin(options);
      await admin.request({ method: 'DELETE', path: `/v1/schedules/${encodeURIComponent(name)}` });
      output.line(`${name} deleted`);
    });
}

export function timingOptions(command: Command): Command {
  return command
    .option('--cron <expression>', "minute, hour, day, month, weekday: '30 2 * * *'")
    .option('--time-zone <zone>', 'of the cron expression: Europe/Zurich; default UTC')
    .option('--every <time>', 'instead of --cron: 15m, 6h, 7d', duration)
    .option(...OWNER_OPTION);
}

/** @throws UsageError without a time; ClusterError */
export async function putSchedule(
  options: SetOptions,
  name: string,
  job: { readonly kind: string; readonly parameters: Readonly<Record<string, unknown>> },
): Promise<Schedule> {
  const { cron, timeZone, every } = options;
  if ((cron === undefined) === (every === undefined)) throw new UsageError('--cron or --every, one of them');
  if (timeZone !== undefined && cron === undefined) throw new UsageError('--time-zone needs --cron');
  await using admin = await openAdmin(options);
  const body = JSON.stringify({
    ...job,
    owner_key: options.ownerKey,
    ...(cron === undefined ? {} : { cron }),
    ...(timeZone === undefined ? {} : { time_zone: timeZone }),
    ...(every === undefined ? {} : { every_seconds: every / 1000 }),
  });
  const headers = { 'content-type': 'application/json' };
  const path = `/v1/schedules/${encodeURIComponent(name)}`;
  return (await admin.json({ method: 'PUT', path, headers, body })) as Schedule;
}

export function scheduleTable(schedules: readonly Schedule[]): string {
  return columns(
    ['name', 'kind', 'when', 'next', 'owner', 'last job'],
    schedules.map((schedule) => [
      schedule.name,
      schedule.kind,
      formatSchedule(schedule),
      schedule.failure === undefined ? schedule.next_at : `stopped: ${schedule.failure}`,
      schedule.owner.id,
      schedule.last_job ?? '',
    ]),
  );
}

function formatSchedule({ cron, time_zone: zone = '', every_seconds: every }: Schedule): string {
  return cron === undefined ? `every ${every} s` : `${cron} ${zone}`;
}
