import { asError, type Cancel, type Clock } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import type { JobKinds } from '../kinds/job-kind.ts';
import type { JobQueue } from '../queue/job-queue.ts';
import { cancelRequested } from '../record/job-changes.ts';
import { isOpen } from '../record/job-record.ts';
import type { JobStore, OpenJob } from '../record/job-store.ts';
import type { ScheduleStore } from '../schedule/schedule-store.ts';
import type { JobRunner } from './job-runner.ts';

/** Longest interval between two checks, in milliseconds. Not shorter, because each check wakes an idle range. */
const POLL_INTERVAL_MS_MAX = 60_000;
/** Longest interval while jobs are due or running, in milliseconds, so that those of a revoked key end soon. */
const BUSY_POLL_INTERVAL_MS_MAX = 5000;
/** Delay after a failed check. */
const RETRY_DELAY_MS = 1000;

export interface JobFeederParts {
  readonly store: JobStore;
  readonly schedules: ScheduleStore;
  readonly kinds: JobKinds;
  readonly runner: Pick<JobRunner, 'poke'>;
  readonly isRevoked: (principal: string) => Promise<boolean>;
  readonly queue: JobQueue;
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly log: Logger;
}

/**
 * Adds jobs to the queue when they are due: new ones, those of schedules, repeated ones, those of ended processes, and
 * those that the queue has lost. Every process has a feeder. A job that several of them add is in the queue only once.
 * It also cancels the jobs and deletes the schedules of revoked keys.
 */
export class JobFeeder {
  readonly #parts: JobFeederParts;
  #timer: Cancel | undefined;
  #isPolling = false;
  #isRequested = false;
  #isClosed = false;
  /** Reason of the last failed attempt, which is logged once; empty after a success. */
  #failure = '';

  constructor(parts: JobFeederParts) {
    this.#parts = parts;
  }

  /** Checks immediately, after a change. */
  wake(): void {
    this.#isRequested = true;
    if (!this.#isPolling) this.#schedulePoll(0);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.();
  }

  #schedulePoll(delayMs: number): void {
    this.#timer?.();
    if (!this.#isClosed) this.#timer = this.#parts.clock.schedule(delayMs, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    this.#isPolling = true;
    this.#isRequested = false;
    let nextMs = RETRY_DELAY_MS;
    try {
      nextMs = await this.#feed();
      this.#failure = '';
    } catch (error) {
      const reason = asError(error).message;
      if (!this.#isClosed && reason !== this.#failure)
        this.#parts.log.warn({ reason }, 'jobs cannot be read now');
      this.#failure = reason;
    } finally {
      this.#isPolling = false;
    }
    this.#schedulePoll(this.#isRequested ? 0 : nextMs);
  }

  /** @returns milliseconds until the next check */
  async #feed(): Promise<number> {
    const { store, queue, clock, leaseMs } = this.#parts;
    let open = await store.open();
    const { nextAtMs, hasRun } = await this.#runSchedules(open);
    if (hasRun) open = await store.open();
    open = await this.#cancelRevoked(open);
    const nowMs = clock.wallMs();
    const targets = new Set<string>();
    for (const { id, target, dueAtMs, isLeased } of open) {
      if (dueAtMs > nowMs || isLeased || targets.has(target)) continue;
      targets.add(target);
      await queue.enqueue(id);
    }
    const later = [nextAtMs, ...open.map(({ dueAtMs }) => dueAtMs)].filter((atMs) => atMs > nowMs);
    const waits = later.map((atMs) => atMs - nowMs);
    // Check again after the lease: it can expire, and the queue can lose jobs.
    if (open.some(({ dueAtMs }) => dueAtMs <= nowMs)) waits.push(leaseMs, BUSY_POLL_INTERVAL_MS_MAX);
    return Math.min(POLL_INTERVAL_MS_MAX, ...waits);
  }

  /** Cancels the jobs of revoked keys. Returns the jobs that are still open. */
  async #cancelRevoked(open: OpenJob[]): Promise<OpenJob[]> {
    const { store, runner, isRevoked, clock, log } = this.#parts;
    const remaining: OpenJob[] = [];
    for (const listed of open) {
      const { id, createdBy } = listed;
      if (await isRevoked(createdBy)) {
        // Another caller may have retried the job in the meantime.
        const job = await store.change(id, (now) =>
          now.createdBy === createdBy ? cancelRequested(now, clock.wallMs()) : now,
        );
        log.warn({ job: id, key: createdBy }, 'a job is cancelled because its API key is no longer valid');
        runner.poke(id);
        if (!isOpen(job)) continue;
      }
      remaining.push(listed);
    }
    return remaining;
  }

  async #runSchedules(open: readonly OpenJob[]): Promise<{ nextAtMs: number; hasRun: boolean }> {
    const { schedules, kinds, isRevoked, clock, log } = this.#parts;
    const nowMs = clock.wallMs();
    let nextAtMs = Number.POSITIVE_INFINITY;
    let hasRun = false;
    for (const stored of await schedules.list()) {
      const { schedule } = stored;
      if (await isRevoked(schedule.createdBy)) {
        const { name, createdBy: key } = schedule;
        if (await schedules.deleteUnchanged(name, stored.revision))
          log.warn({ schedule: name, key }, 'a schedule is deleted because its API key is no longer valid');
        continue;
      }
      const kind = kinds.get(schedule.kind);
      if (schedule.nextAtMs > nowMs || kind === undefined) {
        if (kind !== undefined) nextAtMs = Math.min(nextAtMs, schedule.nextAtMs);
        continue;
      }
      const isBusy = open.some(({ id }) => id === schedule.lastJob);
      if (isBusy)
        log.warn({ schedule: schedule.name, job: schedule.lastJob }, 'the last job of a schedule still runs');
      await schedules.run(stored, kind.target(schedule.parameters), isBusy, nowMs);
      hasRun = true;
    }
    return { nextAtMs: hasRun ? nowMs + 1 : nextAtMs, hasRun };
  }
}
