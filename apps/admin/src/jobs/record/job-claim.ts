import type { SystemRecords } from '@holdfast/access';
import { Slots } from '@holdfast/io';
import type { JobRecord } from './job-record.ts';
import {
  jobKey,
  leaseKey,
  leaseSchema,
  leaseStep,
  recordSteps,
  type StoredJob,
  storedJob,
} from './job-steps.ts';

/** Another process has claimed the job, or could have. This process must not change the job any more. */
export class ClaimLostError extends Error {
  override readonly name = 'ClaimLostError';

  constructor(id: string) {
    super(`the claim on the job ${id} is lost`);
  }
}

type Rule = (job: JobRecord) => JobRecord;
const asIs: Rule = (job) => job;

/**
 * The exclusive right to work on a job and its target until the lease expires. Every change renews the lease, and is
 * applied only while the claim is valid. Changes are serialized.
 */
export class JobClaim {
  readonly #records: SystemRecords;
  readonly #leaseMs: number;
  #stored: StoredJob;
  #leaseRevision: number;
  readonly #mutex = new Slots(1);

  constructor(records: SystemRecords, leaseMs: number, claimed: StoredJob) {
    this.#records = records;
    this.#leaseMs = leaseMs;
    this.#stored = claimed;
    this.#leaseRevision = claimed.revision;
  }

  /** The last known state. The job can have been cancelled since. */
  get job(): JobRecord {
    return this.#stored.job;
  }

  /** Renews the lease, and changes the job if `rule` returns another one. @throws ClaimLostError, HoldfastError */
  update(rule: Rule = asIs): Promise<JobRecord> {
    return this.#mutex.run(() => this.#change(rule, false));
  }

  /** Changes the job and releases the lease. @throws ClaimLostError, HoldfastError */
  end(rule: Rule): Promise<JobRecord> {
    return this.#mutex.run(() => this.#change(rule, true));
  }

  async #change(rule: Rule, ends: boolean): Promise<JobRecord> {
    for (;;) {
      const { job, revision } = this.#stored;
      const next = rule(job);
      const lease = leaseKey(job);
      const checks = [
        { key: jobKey(job.id), expect: revision },
        { key: lease, expect: this.#leaseRevision },
      ];
      const steps = [
        ...(next === job ? [] : recordSteps(next)),
        ends ? { key: lease } : leaseStep(job, this.#leaseMs),
      ];
      const changed = await this.#records.change({ checks, steps });
      if (changed !== undefined) {
        this.#stored = { job: next, revision: next === job ? revision : changed };
        this.#leaseRevision = changed;
        return next;
      }
      await this.#refresh();
    }
  }

  /** Called when the job was changed elsewhere, or the response to an own change was lost. */
  async #refresh(): Promise<void> {
    const { job } = this.#stored;
    const [stored, lease] = await Promise.all([
      this.#records.get(jobKey(job.id)),
      this.#records.get(leaseKey(job)),
    ]);
    const holder = leaseSchema.safeParse(lease?.json).data;
    if (stored === undefined || lease === undefined || holder?.job !== job.id || holder.fence !== job.fence) {
      throw new ClaimLostError(job.id);
    }
    this.#stored = storedJob(stored);
    this.#leaseRevision = lease.revision;
  }
}
