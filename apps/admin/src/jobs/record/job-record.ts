import { randomBytes } from 'node:crypto';
import { storedOwnerSchema } from '@holdfast/access';
import { z } from 'zod';

/** `waiting`: for its time, its target or a process. `running`: claimed by a process, which may have ended since. */
export const JOB_STATES = ['waiting', 'running', 'done', 'failed', 'cancelled'] as const;

export const progressSchema = z.object({
  done: z.number(),
  /** Absent = unknown. */
  total: z.number().optional(),
  /** The unit of the counts: `rows`, `bytes`. */
  unit: z.string(),
});
export type JobProgress = z.output<typeof progressSchema>;

/** The stored record of a job. Times are those of wall clocks, in milliseconds since 1970. */
export const jobRecordSchema = z.object({
  id: z.string(),
  kind: z.string(),
  parameters: z.record(z.string(), z.unknown()),
  /** The name of the object that the job works on. Only one job at a time works on a target. */
  target: z.string(),
  state: z.enum(JOB_STATES),
  createdAtMs: z.number(),
  /** Who has started it, or last retried it. */
  owner: storedOwnerSchema,
  /** Name of the schedule that created it. */
  schedule: z.string().optional(),
  /** Earliest time of the next attempt. */
  dueAtMs: z.number(),
  /** Number of claims, without those that a process released in an orderly way. */
  attempts: z.int(),
  /** Increases with every claim: it distinguishes the last claim from earlier ones. */
  fence: z.int(),
  /** The process that claimed it last. */
  runner: z.string().optional(),
  startedAtMs: z.number().optional(),
  endedAtMs: z.number().optional(),
  progress: progressSchema.optional(),
  /** The position from which the next attempt continues; its format depends on the kind. */
  checkpoint: z.unknown().optional(),
  result: z.unknown().optional(),
  /** The error of the last failed attempt. */
  error: z
    .object({
      code: z.string(),
      message: z.string(),
      atMs: z.number(),
      /** No claim up to the one with this fence has changed anything. */
      untouchedUntil: z.int().optional(),
    })
    .optional(),
  /** The process that runs the job must end it. */
  isCancelled: z.boolean().optional(),
  /** It waits for its next turn, and later jobs of its tenant for its target must not overtake it. */
  isPaused: z.boolean().optional(),
});
export type JobRecord = z.output<typeof jobRecordSchema>;

/** Whether every run of the job was refused before it had changed anything. */
export function isUntouched({ error, fence }: JobRecord): boolean {
  return error?.untouchedUntil === fence;
}

const TIME_DIGITS = 9;
const CHANCE_BYTES = 5;

/** Ids sort by the time of creation. */
export function newJobId(wallMs: number): string {
  const time = Math.floor(wallMs).toString(36).padStart(TIME_DIGITS, '0');
  return `${time}${randomBytes(CHANCE_BYTES).toString('hex')}`;
}

export const JOB_ID = /^[0-9a-z]{19}$/;

export function isOpen({ state }: Pick<JobRecord, 'state'>): boolean {
  return state === 'waiting' || state === 'running';
}
