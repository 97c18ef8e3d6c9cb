import { type Clock, type Random, Slots } from '@holdfast/io';
import type { RecordsChange, SystemRecords } from '@holdfast/access';
import { findExceededBound, type Owner } from '@holdfast/catalog';
import { compareAndSet, CONFLICT } from '@holdfast/transactions';
import { HoldfastError } from '@holdfast/wire';
import type { z } from 'zod';
import { claimed } from './job-changes.ts';
import { JobClaim } from './job-claim.ts';
import type { JobRecord } from './job-record.ts';
import {
  creation,
  jobKey,
  JOBS,
  leaseKey,
  LEASES,
  leaseStep,
  OPEN_JOBS,
  openJobSchema,
  recordSteps,
  type StoredJob,
  storedJob,
} from './job-steps.ts';

/** Maximum number of open jobs that are read at a time, the oldest first. */
const OPEN_MAX = 3000;
/** Waiting and running jobs of a cluster. Each tenant has a share of them, and administrators have a reserve. */
export const OPEN_JOBS_MAX = 2000;
/** Waiting and running jobs of one principal that is not an administrator of the cluster. */
export const PRINCIPAL_OPEN_JOBS_MAX = 100;

/** A waiting or running job. */
export interface OpenJob extends z.output<typeof openJobSchema> {
  readonly id: string;
  /** Whether a process works on its target, possibly on this job. */
  readonly isLeased: boolean;
}

interface World {
  readonly clock: Clock;
  readonly random: Random;
}

/** The jobs of the cluster: records of the system keyspace, which are changed by compare-and-set. */
export class JobStore {
  readonly #records: SystemRecords;
  /** One addition at a time, so that each check of the quota sees the earlier ones of this process. */
  readonly #additions = new Slots(1);
  readonly #leaseMs: number;
  readonly #world: World;

  /** @param leaseMs validity of a claim without a renewal, in milliseconds */
  constructor(records: SystemRecords, leaseMs: number, world: World) {
    this.#world = world;
    this.#records = records;
    this.#leaseMs = leaseMs;
  }

  /**
   * @param more is applied together with the creation
   * @throws HoldfastError HF_QUOTA_EXCEEDED when too many jobs are open; HF_CONFLICT if a check fails
   */
  async create(job: JobRecord, more: RecordsChange = { checks: [], steps: [] }): Promise<void> {
    const { checks, steps } = creation(job);
    const change = { checks: [...checks, ...more.checks], steps: [...steps, ...more.steps] };
    const created = await this.admit(job, () => this.#records.change(change));
    if (created === undefined) throw new HoldfastError('HF_CONFLICT');
  }

  /** Runs a change after which the job is open and has this owner. @throws HoldfastError HF_QUOTA_EXCEEDED instead */
  admit<T>({ id, owner }: Pick<JobRecord, 'id' | 'owner'>, change: () => Promise<T>): Promise<T> {
    return this.#additions.run(async () => {
      const open = await this.#records.list(OPEN_JOBS, undefined, OPEN_MAX);
      checkQuota(
        owner,
        open.filter(({ key }) => key !== OPEN_JOBS + id).map(({ json }) => openJobSchema.parse(json).owner),
      );
      return change();
    });
  }

  /** A strong read. */
  async find(id: string): Promise<StoredJob | undefined> {
    const record = await this.#records.get(jobKey(id));
    return record === undefined ? undefined : storedJob(record);
  }

  /** The newest jobs before the one with the id `before`. */
  async list(before: string | undefined, limit: number): Promise<JobRecord[]> {
    const after = before === undefined ? undefined : jobKey(before);
    const records = await this.#records.list(JOBS, after, limit, { reverse: true });
    return records.map((record) => storedJob(record).job);
  }

  /** The oldest first. */
  async open(): Promise<OpenJob[]> {
    const [open, leases] = await Promise.all([
      this.#records.list(OPEN_JOBS, undefined, OPEN_MAX),
      this.#records.list(LEASES, undefined, OPEN_MAX),
    ]);
    const leased = new Set(leases.map(({ key }) => key.slice(LEASES.length)));
    return open.map(({ key, json }) => {
      const job = openJobSchema.parse(json);
      return { ...job, id: key.slice(OPEN_JOBS.length), isLeased: leased.has(job.target) };
    });
  }

  /** Undefined when another process has claimed the job, or works on the same target. */
  async claim({ job, revision }: StoredJob, runner: string, nowMs: number): Promise<JobClaim | undefined> {
    const next = claimed(job, runner, nowMs);
    const changed = await this.#records.change({
      checks: [
        { key: jobKey(job.id), expect: revision },
        { key: leaseKey(job), expect: 'absent' },
      ],
      steps: [...recordSteps(next), leaseStep(next, this.#leaseMs)],
    });
    if (changed === undefined) return undefined;
    return new JobClaim(this.#records, this.#leaseMs, { job: next, revision: changed });
  }

  /**
   * Changes a job that others can change at the same time.
   *
   * @throws HoldfastError HF_NOT_FOUND, and errors of the rule.
   */
  change(id: string, rule: (job: JobRecord) => JobRecord): Promise<JobRecord> {
    return compareAndSet({ ...this.#world, deadlineMs: this.#leaseMs }, {}, async () => {
      const stored = await this.find(id);
      if (stored === undefined) throw new HoldfastError('HF_NOT_FOUND');
      const next = rule(stored.job);
      if (next === stored.job) return next;
      const checks = [{ key: jobKey(id), expect: stored.revision }];
      const changed = await this.#records.change({ checks, steps: recordSteps(next) });
      return changed === undefined ? CONFLICT : next;
    });
  }
}

function checkQuota(owner: Owner, others: readonly Owner[]): void {
  const ofTenant = others.filter(({ tenant }) => tenant === owner.tenant);
  const bound = findExceededBound(
    OPEN_JOBS_MAX,
    { total: others.length + 1, ofTenant: ofTenant.length + 1 },
    owner,
  );
  if (bound === 'limit') refuse(`The cluster has reached its limit of ${OPEN_JOBS_MAX}`);
  if (bound === 'share') refuse(`This tenant has reached its share of the cluster's ${OPEN_JOBS_MAX}`);
  if (
    owner.isAdministrator !== true &&
    ofTenant.filter(({ id }) => id === owner.id).length >= PRINCIPAL_OPEN_JOBS_MAX
  )
    refuse(`This token has reached its limit of ${PRINCIPAL_OPEN_JOBS_MAX}`);
}

function refuse(reason: string): never {
  throw new HoldfastError('HF_QUOTA_EXCEEDED', { detail: `${reason} waiting or running jobs.` });
}
