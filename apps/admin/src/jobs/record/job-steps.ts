import type { RecordsChange, SystemRecord } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import { z } from 'zod';
import { isOpen, type JobRecord, jobRecordSchema } from './job-record.ts';

/**
 * The records of jobs in the system keyspace:
 *
 * ```text
 * job/<id>             the record
 * job-open/<id>        { target, dueAtMs, owner, isPaused } while the job waits or runs: a queue is found without reading all jobs
 * job-lease/<target>   { job, fence } while a process works on the target; it expires by the time of the cluster
 * ```
 */
export const JOBS = 'job/';
export const OPEN_JOBS = 'job-open/';
export const LEASES = 'job-lease/';

/** Completed jobs are kept for this long, in milliseconds: 30 days. */
const ENDED_KEPT_MS = 30 * 86_400_000;

export const openJobSchema = jobRecordSchema.pick({
  target: true,
  dueAtMs: true,
  owner: true,
  isPaused: true,
});
export const leaseSchema = z.object({ job: z.string(), fence: z.int() });

type Step = RecordsChange['steps'][number];

export interface StoredJob {
  readonly job: JobRecord;
  readonly revision: number;
}

export const jobKey = (id: string): string => JOBS + id;
export const leaseKey = ({ target }: Pick<JobRecord, 'target'>): string => LEASES + target;

/** Writes the record, and its entry in the list of open jobs. */
export function recordSteps(job: JobRecord): Step[] {
  const { id, target, dueAtMs, isPaused } = job;
  // The claims can be large, and every poll reads all these entries.
  const { claims: _, ...owner } = job.owner;
  return isOpen(job)
    ? [
        { key: JOBS + id, json: job },
        { key: OPEN_JOBS + id, json: { target, dueAtMs, owner, isPaused } },
      ]
    : [{ key: JOBS + id, json: job, ttlMs: ENDED_KEPT_MS }, { key: OPEN_JOBS + id }];
}

export function leaseStep(job: JobRecord, leaseMs: number): Step {
  const lease: z.output<typeof leaseSchema> = { job: job.id, fence: job.fence };
  return { key: leaseKey(job), json: lease, ttlMs: leaseMs };
}

/** The records of a new job, as a part of a larger change. */
export function creation(job: JobRecord): RecordsChange {
  return { checks: [{ key: JOBS + job.id, expect: 'absent' }], steps: recordSteps(job) };
}

/** @throws HoldfastError HF_CORRUPTION */
export function storedJob({ key, json, revision }: SystemRecord): StoredJob {
  const { success, data, error } = jobRecordSchema.safeParse(json);
  if (!success) throw new HoldfastError('HF_CORRUPTION', { detail: `${key} is not a job`, cause: error });
  return { job: data, revision };
}
