import { isDeepStrictEqual } from 'node:util';
import type { Owners } from '@holdfast/access';
import { SuspendedError } from '@holdfast/catalog';
import { type Clock, PeriodicTask } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import type { JobQueue } from '../queue/job-queue.ts';
import { orphaned } from '../record/job-changes.ts';
import { isOpen, type JobRecord } from '../record/job-record.ts';
import type { JobStore, OpenJob } from '../record/job-store.ts';
import type { JobRunner } from './job-runner.ts';
import { chooseJobs } from './job-turns.ts';

/** Longest interval between two checks, in milliseconds. Not shorter, because each check wakes an idle range. */
const POLL_INTERVAL_MS_MAX = 60_000;
/** Longest interval while jobs are due or running, in milliseconds, so that those of a revoked key end soon. */
const BUSY_POLL_INTERVAL_MS_MAX = 5000;
/** Delay after a failed check. */
const RETRY_DELAY_MS = 1000;

export interface JobFeederParts {
  readonly store: JobStore;
  readonly runner: Pick<JobRunner, 'poke'>;
  readonly owners: Pick<Owners, 'findCaller'>;
  readonly queue: JobQueue;
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly log: Logger;
}

/**
 * Adds jobs to the queue when they are due: new ones, repeated ones, those of ended processes, and
 * those that the queue has lost. Every process has a feeder. A job that several of them add is in the queue only once.
 * It also cancels the jobs of revoked keys.
 */
export class JobFeeder {
  readonly #parts: JobFeederParts;
  readonly #task: PeriodicTask;
  /** The tenants with open jobs, in the order in which this process last began one of them. */
  #served: readonly string[] = [];

  constructor(parts: JobFeederParts) {
    this.#parts = parts;
    let nextMs = 0;
    // Consecutive failures with the same reason are logged once.
    let loggedReason = '';
    this.#task = new PeriodicTask({
      clock: parts.clock,
      intervalMs: (failures) => (failures > 0 ? RETRY_DELAY_MS : nextMs),
      run: async () => {
        nextMs = await this.#feed();
        loggedReason = '';
      },
      failed({ message: reason }) {
        if (reason !== loggedReason) parts.log.warn({ reason }, 'jobs cannot be read now');
        loggedReason = reason;
      },
    });
  }

  /** Checks immediately, after a change. */
  wake(): void {
    this.#task.wake();
  }

  /** Sends the tenant of a job to the end of the line. */
  began({ owner }: JobRecord): void {
    if (owner.isAdministrator === true) return;
    this.#served = [...this.#served.filter((tenant) => tenant !== owner.tenant), owner.tenant];
    this.wake();
  }

  close(): void {
    this.#task.close();
  }

  /** @returns milliseconds until the next check */
  async #feed(): Promise<number> {
    const { store, queue, clock, leaseMs } = this.#parts;
    const open = await this.#cancelRevoked(await store.open());
    const nowMs = clock.wallMs();
    const tenants = new Set(open.map(({ owner }) => owner.tenant));
    this.#served = this.#served.filter((tenant) => tenants.has(tenant));
    for (const { id } of chooseJobs(open, this.#served, nowMs)) await queue.enqueue(id);
    const later = open.map(({ dueAtMs }) => dueAtMs).filter((atMs) => atMs > nowMs);
    const waits = later.map((atMs) => atMs - nowMs);
    // Check again after the lease: it can expire, and the queue can lose jobs.
    if (open.some(({ dueAtMs, isPaused }) => dueAtMs <= nowMs || isPaused === true))
      waits.push(leaseMs, BUSY_POLL_INTERVAL_MS_MAX);
    return Math.min(POLL_INTERVAL_MS_MAX, ...waits);
  }

  /** Cancels the jobs of ended credentials. Returns the jobs that are still open, except for those whose owner is suspended. */
  async #cancelRevoked(open: OpenJob[]): Promise<OpenJob[]> {
    const { store, runner, owners, clock, log } = this.#parts;
    const remaining: OpenJob[] = [];
    for (const listed of open) {
      const { id, owner } = listed;
      const caller = await owners.findCaller(owner).catch((error: unknown) => {
        if (error instanceof SuspendedError) return 'suspended';
        throw error;
      });
      if (caller === 'suspended') continue;
      if (caller === undefined) {
        const job = await store.change(id, (now) => {
          // Another caller may have retried the job in the meantime.
          const { claims: _, ...present } = now.owner;
          return isDeepStrictEqual(present, owner) ? orphaned(now, clock.wallMs()) : now;
        });
        log.warn(
          { job: id, owner: owner.id },
          'a job is cancelled because the credential of its owner has ended',
        );
        runner.poke(id);
        if (!isOpen(job)) continue;
      }
      remaining.push(listed);
    }
    return remaining;
  }
}
