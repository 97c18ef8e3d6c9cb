import { ownerKeySchema } from '@holdfast/access';
import { CRON_CHARS_MAX, hasSeconds, readIntervalMs } from '@holdfast/coordination';
import { z } from 'zod';
import { isUntouched, JOB_STATES, type JobRecord, progressSchema } from '../record/job-record.ts';
import type { JobSchedule } from '../scheduled-jobs.ts';

const time = z.iso.datetime();
const parameters = z.record(z.string(), z.unknown());

/** The body of `POST /v1/jobs`. */
export const newJobSchema = z.strictObject({
  kind: z.string().describe('One of those at `GET /v1/job-kinds`.'),
  parameters: parameters.default({}).describe('What the kind takes.'),
  due_at: time.optional().describe('The job does not run before. Default: now.'),
});

/** A job in responses. */
export const jobSchema = z.object({
  id: z.string(),
  kind: z.string(),
  parameters,
  target: z.string().describe('What it works on; one job at a time does.'),
  state: z
    .enum(JOB_STATES)
    .describe('`waiting`: for its time, its target, a process or the rate limits of its owner.'),
  is_cancelled: z.boolean().describe('It ends as soon as its process can.'),
  created_at: time,
  owner: z
    .object({ id: z.string(), tenant: z.string() })
    .describe(
      'Who has started or last retried it. The job has the rights and limits of this principal, and ends with its credential.',
    ),
  schedule: z.string().optional().describe('The schedule that made it.'),
  due_at: time,
  attempts: z.int(),
  runner: z.string().optional().describe('The process that worked on it last.'),
  started_at: time.optional(),
  ended_at: time.optional(),
  progress: progressSchema.optional(),
  result: z.unknown().optional().describe('Depends on the kind.'),
  error: z
    .object({
      code: z.string(),
      message: z.string(),
      at: time,
      outcome: z
        .literal('not_applied')
        .optional()
        .describe('The restore of a keyspace was refused, and has changed nothing.'),
    })
    .optional()
    .describe('Of the last failed attempt.'),
});
export type JobJson = z.output<typeof jobSchema>;

export function jobJson(job: JobRecord): JobJson {
  const { id, kind, target, state, schedule, attempts, runner, progress, result, error } = job;
  return {
    id,
    kind,
    parameters: job.parameters,
    target,
    state,
    is_cancelled: job.isCancelled === true,
    created_at: iso(job.createdAtMs),
    owner: { id: job.owner.id, tenant: job.owner.tenant },
    schedule,
    due_at: iso(job.dueAtMs),
    attempts,
    runner,
    started_at: formatIsoTime(job.startedAtMs),
    ended_at: formatIsoTime(job.endedAtMs),
    progress,
    result,
    error: error && {
      code: error.code,
      message: error.message,
      at: iso(error.atMs),
      outcome: isUntouched(job) ? 'not_applied' : undefined,
    },
  };
}

/** `nightly-backup`. */
export const scheduleNameSchema = z
  .string()
  .regex(/^[a-z0-9][a-z0-9-]{0,63}$/, '1 to 64 small letters, digits and "-", a letter or digit first');

/** The body of `PUT /v1/schedules/{name}`. */
export const newScheduleSchema = z
  .strictObject({
    kind: z.string().describe('Kind of the jobs that it makes.'),
    parameters: parameters.default({}).describe('Parameters of the jobs, at most 16 KiB.'),
    cron: z
      .string()
      .max(CRON_CHARS_MAX)
      .refine((cron) => !hasSeconds(cron), '5 fields: 30 2 * * *')
      .optional()
      .describe('As for the schedule of a queue, without seconds: `30 2 * * *`.'),
    time_zone: z.string().max(64).default('UTC').describe('Of the cron expression: `Europe/Zurich`.'),
    every_seconds: z
      .int()
      .min(10)
      .max(366 * 86_400)
      .optional()
      .describe('Instead of `cron`: it occurs at the multiples of this interval since 1970.'),
    owner_key: ownerKeySchema,
  })
  .refine(
    ({ cron, every_seconds: every }) => (cron === undefined) !== (every === undefined),
    'cron or every_seconds, and only one of them',
  );

/** A schedule in responses. */
export const scheduleSchema = z.object({
  name: z.string(),
  version: z.int().optional().describe('Changes with its definition and its owner.'),
  kind: z.string(),
  parameters,
  cron: z.string().optional(),
  time_zone: z.string().optional(),
  every_seconds: z.number().optional(),
  owner: z
    .object({ id: z.string(), tenant: z.string() })
    .optional()
    .describe('Its jobs have the rights of this key.'),
  failure: z
    .string()
    .optional()
    .describe('Why it has stopped, or why its jobs cannot run. Putting it again restarts it.'),
  next_at: time.describe('When it makes the next job.'),
  last_at: time.optional(),
  last_job: z.string().optional(),
});
export type ScheduleJson = z.output<typeof scheduleSchema>;

export function scheduleJson(schedule: JobSchedule): ScheduleJson {
  const { name, kind, cron, timeZone, owner, failure, nextAtMs, lastJob } = schedule;
  const intervalMs = readIntervalMs(cron);
  return {
    name,
    version: schedule.version,
    kind,
    parameters: schedule.parameters,
    ...(intervalMs === undefined ? { cron, time_zone: timeZone } : { every_seconds: intervalMs / 1000 }),
    owner,
    failure,
    next_at: iso(nextAtMs),
    last_at: formatIsoTime(lastJob?.occurrenceMs),
    last_job: lastJob?.id,
  };
}

function iso(ms: number): string {
  return new Date(ms).toISOString();
}

function formatIsoTime(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : iso(ms);
}
