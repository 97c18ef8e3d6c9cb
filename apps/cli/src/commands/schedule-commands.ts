import { type Coordination, HoldfastError } from '@holdfast/client';
import { type Command, Option } from 'commander';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, withClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { OWNER_OPTION } from '../owner-option.ts';
import { duration, nonEmpty, wholeNumber } from '../usage-error.ts';

interface ScheduleOptions extends ConnectionOptions {
  readonly keyspace: string;
}
interface SetOptions extends ScheduleOptions {
  readonly cron: string;
  readonly queue: string;
  readonly timeZone?: string;
  readonly priority?: number;
  readonly group?: string;
  readonly maxAttempts?: number;
  readonly backoff?: number;
  readonly catchUp?: number;
  readonly overlap?: Schedule['overlap'];
  readonly ownerKey?: string;
}

type Schedule = Awaited<ReturnType<Coordination['putSchedule']>>;

/** The client checks the limits, and its errors name them. */
const integer = wholeNumber(0, Number.MAX_SAFE_INTEGER);
const NAME = ['<name>', 'the name of the schedule'] as const;

/** `schedule` and its commands. */
export function addScheduleCommands(program: Command, output: Output): void {
  const schedule = program
    .command('schedule')
    .description('enqueue messages at the times of a cron expression; see also: holdfast job schedule');
  const add = (name: string, description: string): Command =>
    connectionOptions(schedule.command(name))
      .description(description)
      .option('-k, --keyspace <name>', 'keyspace', 'default');
  const print = (schedules: readonly Schedule[], { json }: ScheduleOptions): void => {
    for (const line of json === true ? schedules.map(toJsonLine) : [toTable(schedules)]) output.line(line);
  };

  add('set', 'create a schedule, or replace all its settings')
    .argument(...NAME)
    .argument('[body]', 'the JSON of every message (default: null)')
    .requiredOption('--cron <expression>', 'five fields, such as "0 3 * * *", or @daily')
    .requiredOption('--queue <name>', 'the queue that gets the messages')
    .option('--time-zone <name>', 'such as Europe/Berlin (default: UTC)', nonEmpty)
    .option('--priority <number>', '0 to 255; higher ones are delivered first (default: 0)', integer)
    .option('--group <name>', 'messages of a group are delivered one at a time, in order', nonEmpty)
    .option('--max-attempts <number>', 'deliveries until a message is a dead letter (default: 10)', integer)
    .option('--backoff <time>', 'the delay of the first retry, which then doubles (default: 1s)', duration)
    .option('--catch-up <time>', 'skip occurrences that are later than this (default: 1d)', duration)
    .addOption(
      new Option(
        '--overlap <policy>',
        'skip: no message while the last one is unfinished (default: allow)',
      ).choices(['allow', 'skip']),
    )
    .option(...OWNER_OPTION, nonEmpty)
    .action((name: string, body: string | undefined, options: SetOptions) =>
      withClient(options, async ({ coordination }) => {
        const { keyspace, cron, timeZone, priority, group, maxAttempts } = options;
        const { backoff: backoffMs, catchUp: catchUpMs } = options;
        const settings = { cron, timeZone, body, priority, group, maxAttempts, backoffMs, catchUpMs };
        print(
          [
            await coordination.putSchedule({
              keyspace,
              name,
              queue: options.queue,
              ownerKey: options.ownerKey,
              overlap: options.overlap,
              ...settings,
            }),
          ],
          options,
        );
      }),
    );

  add('show', 'print a schedule with its last and next occurrences')
    .argument(...NAME)
    .action((name: string, options: ScheduleOptions) =>
      withClient(options, async ({ coordination }) => {
        const found = await coordination.getSchedule({ keyspace: options.keyspace, name });
        if (found === undefined) throw new HoldfastError('HF_SCHEDULE_NOT_FOUND');
        print([found], options);
      }),
    );

  add('list', 'print the schedules of a keyspace')
    .argument('[prefix]', 'only names that begin with this')
    .action((prefix: string | undefined, options: ScheduleOptions) =>
      withClient(options, async ({ coordination }) => {
        const all: Schedule[] = [];
        let after: string | undefined;
        do {
          const page = await coordination.listSchedules({ keyspace: options.keyspace, prefix, after });
          all.push(...page.schedules);
          after = page.next;
        } while (after !== undefined);
        print(all, options);
      }),
    );

  for (const [action, description] of [
    ['pause', 'skip the occurrences of a schedule until it is resumed'],
    ['resume', 'continue a paused schedule with its next occurrence'],
  ] as const)
    add(action, description)
      .argument(...NAME)
      .action((name: string, options: ScheduleOptions) =>
        withClient(options, async ({ coordination }) => {
          print([await coordination[`${action}Schedule`]({ keyspace: options.keyspace, name })], options);
        }),
      );

  add('run', 'enqueue one additional message now, and print its id')
    .argument(...NAME)
    .action((name: string, options: ScheduleOptions) =>
      withClient(options, async ({ coordination }) => {
        const { id } = await coordination.runSchedule({ keyspace: options.keyspace, name });
        if (options.json === true) output.json({ id });
        else output.line(id);
      }),
    );

  add('delete', 'delete a schedule; its messages stay in their queue')
    .argument(...NAME)
    .action((name: string, options: ScheduleOptions) =>
      withClient(options, async ({ coordination }) => {
        const { deleted } = await coordination.deleteSchedule({ keyspace: options.keyspace, name });
        if (!deleted) throw new HoldfastError('HF_SCHEDULE_NOT_FOUND');
      }),
    );
}

function toTable(schedules: readonly Schedule[]): string {
  const time = (ms: number | undefined): string =>
    ms === undefined ? '-' : new Date(ms).toISOString().replace('.000', '');
  return columns(
    ['NAME', 'CRON', 'TIME ZONE', 'QUEUE', 'LAST', 'NEXT', 'OWNER'],
    schedules.map(({ name, cron, timeZone, queue, lastAtMs, nextAtMs, paused, failure, owner }) => [
      name,
      cron,
      timeZone,
      queue,
      time(lastAtMs),
      failure === undefined ? (paused ? 'paused' : time(nextAtMs)) : `stopped: ${failure}`,
      owner?.id ?? '-',
    ]),
  );
}

/** As the HTTP API has it. In JSON text, line breaks and tabs can only be white space. */
function toJsonLine(schedule: Schedule): string {
  const { name, cron, queue, priority, group, skipped, failure } = schedule;
  const members = JSON.stringify({
    name,
    cron,
    time_zone: schedule.timeZone,
    queue,
    priority,
    group,
    max_attempts: schedule.maxAttempts,
    backoff_ms: schedule.backoffMs,
    catch_up_ms: schedule.catchUpMs,
    overlap: schedule.overlap,
    paused: schedule.paused,
    next_at_ms: schedule.nextAtMs,
    last_at_ms: schedule.lastAtMs,
    skipped: skipped && { from_ms: skipped.fromMs, until_ms: skipped.untilMs },
    owner: schedule.owner,
    failure,
  });
  return `${members.slice(0, -1)},"body":${schedule.body.trim().replaceAll(/[\t\n\r]/g, ' ')}}`;
}
