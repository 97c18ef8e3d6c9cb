import { actAs } from '@holdfast/access';
import { asError, type Clock, type Random, sleep } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import type { JobKind, JobKinds } from '../kinds/job-kind.ts';
import { ATTEMPTS_MAX, cancelled, failed, finished, givenBack } from '../record/job-changes.ts';
import { ClaimLostError, type JobClaim } from '../record/job-claim.ts';
import { isOpen, type JobRecord } from '../record/job-record.ts';
import type { JobStore } from '../record/job-store.ts';
import { RunningJob } from './running-job.ts';

/** Interval between attempts to store the end of a job, in milliseconds. */
const END_RETRY_MS = 250;

export interface JobRunnerParts {
  readonly store: JobStore;
  readonly kinds: JobKinds;
  readonly clock: Clock;
  readonly random: Random;
  /** Validity of a claim without a renewal, in milliseconds. Then other processes can continue the job. */
  readonly leaseMs: number;
  /** Unique name of this process. */
  readonly name: string;
  readonly log: Logger;
  /** Called after each attempt. */
  readonly ended?: ((job: JobRecord) => void) | undefined;
}

/** Runs the jobs of a queue that can be claimed. */
export class JobRunner {
  readonly #parts: JobRunnerParts;
  readonly #running = new Map<string, RunningJob>();
  #isClosed = false;

  constructor(parts: JobRunnerParts) {
    this.#parts = parts;
  }

  get runningCount(): number {
    return this.#running.size;
  }

  /**
   * Claims and runs the job. Never rejects: errors are stored in the record, or logged.
   *
   * @returns whether the job was claimed and its claim released
   */
  async run(id: string): Promise<boolean> {
    try {
      return await this.#run(id);
    } catch (error) {
      const known = error instanceof ClaimLostError || (error instanceof HoldfastError && error.retryable);
      this.#parts.log[known ? 'warn' : 'error']({ job: id, err: error }, 'a job is left to its next claim');
      return false;
    }
  }

  /** The record of a job was changed: checks immediately whether the job must stop. */
  poke(id: string): void {
    this.#running.get(id)?.poke();
  }

  /** Interrupts the running jobs, so that other processes continue them. */
  close(): void {
    this.#isClosed = true;
    for (const running of this.#running.values()) running.stop('stopping');
  }

  async #run(id: string): Promise<boolean> {
    const { store, kinds, clock, name, log } = this.#parts;
    const stored = await store.find(id);
    if (this.#isClosed || stored === undefined || !isOpen(stored.job)) return false;
    const kind = kinds.get(stored.job.kind);
    if (kind === undefined) {
      log.warn({ job: id, kind: stored.job.kind }, 'a job waits for a process that supports its kind');
      return false;
    }
    const claimedAtMs = clock.monotonicMs();
    const claim = await store.claim(stored, name, clock.wallMs());
    if (claim === undefined) return false;
    await this.#work(kind, claim, claimedAtMs);
    return true;
  }

  async #work(kind: JobKind, claim: JobClaim, claimedAtMs: number): Promise<void> {
    const { clock, leaseMs, log } = this.#parts;
    const { id, attempts, isCancelled, parameters } = claim.job;
    if (isCancelled === true) return this.#end(claim, (job) => cancelled(job, clock.wallMs()));
    if (attempts > ATTEMPTS_MAX) {
      const reason = new HoldfastError('HF_INTERNAL', {
        detail: `${ATTEMPTS_MAX} processes ended during the job`,
      });
      return this.#end(claim, (job) => failed(job, reason, clock.wallMs(), this.#parts.random));
    }
    const running = new RunningJob(
      { claim, claimedAtMs, clock, leaseMs, log },
      kind.parameters.parse(parameters),
    );
    this.#running.set(id, running);
    if (this.#isClosed) running.stop('stopping');
    log.info({ job: id, kind: kind.name, attempt: attempts }, 'a job begins');
    let ended: (job: JobRecord) => JobRecord;
    try {
      const origin = { actor: { type: 'principal', id: claim.job.createdBy }, job: id } as const;
      const result = await actAs(
        () => origin,
        () => kind.run(running),
      );
      ended = (job) => finished(job, result, clock.wallMs());
    } catch (error) {
      ended = this.#ruleFor(running, error);
    } finally {
      running.close();
      this.#running.delete(id);
    }
    if (running.stopped === 'lost') return;
    await this.#end(claim, (job) => ended(running.latest(job)));
  }

  #ruleFor({ stopped }: RunningJob, error: unknown): (job: JobRecord) => JobRecord {
    const { clock, random } = this.#parts;
    switch (stopped) {
      case 'cancelled':
        return (job) => cancelled(job, clock.wallMs());
      case 'stopping':
        return (job) => givenBack(job, clock.wallMs());
      case 'lost':
      case undefined:
        return (job) => failed(job, error, clock.wallMs(), random);
    }
  }

  /** Repeated for as long as the claim can be valid. If it fails, the job runs again. */
  async #end(claim: JobClaim, rule: (job: JobRecord) => JobRecord): Promise<void> {
    const { clock, leaseMs, log, ended } = this.#parts;
    const endMs = clock.monotonicMs() + leaseMs;
    for (;;) {
      try {
        const job = await claim.end(rule);
        const { id, state, error } = job;
        log.info({ job: id, state, ...(state === 'done' ? {} : { reason: error?.message }) }, 'a job ends');
        ended?.(job);
        return;
      } catch (error) {
        const isOver = error instanceof ClaimLostError || clock.monotonicMs() > endMs;
        if (isOver) throw asError(error);
      }
      await sleep(clock, END_RETRY_MS);
    }
  }
}
