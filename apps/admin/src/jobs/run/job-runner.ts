import { actAs, type Caller, type Owners } from '@holdfast/access';
import type { Owner } from '@holdfast/catalog';
import { asError, type Clock, type Random, sleep } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import type { CallerHandles } from '../../access/caller-handles.ts';
import type { JobKind, JobKinds } from '../kinds/job-kind.ts';
import {
  ATTEMPTS_MAX,
  cancelled,
  failed,
  finished,
  givenBack,
  orphaned,
  paused,
} from '../record/job-changes.ts';
import { ClaimLostError, type JobClaim } from '../record/job-claim.ts';
import { isOpen, type JobRecord } from '../record/job-record.ts';
import type { JobStore } from '../record/job-store.ts';
import { hasSlot } from './job-turns.ts';
import { RunningJob } from './running-job.ts';

/** Interval between attempts to store the end of a job, in milliseconds. */
const END_RETRY_MS = 250;
/** After this time, the job of a tenant lets others run as soon as it can, in milliseconds. */
const TURN_MS = 10_000;
/** A job that must wait longer for the rate limits of its owner gives up its slot and its target meanwhile, in milliseconds. */
const SHORT_WAIT_MS = 1000;

/** Ends an attempt without counting it. */
class Pause extends Error {
  readonly delayMs: number;

  constructor(delayMs: number) {
    super('the job is paused');
    this.delayMs = delayMs;
  }
}

export interface JobRunnerParts {
  readonly store: JobStore;
  readonly kinds: JobKinds;
  readonly owners: Pick<Owners, 'findCaller'>;
  readonly handles: CallerHandles;
  /** Maximum number of concurrent jobs of this process. */
  readonly concurrency: number;
  readonly clock: Clock;
  readonly random: Random;
  /** Validity of a claim without a renewal, in milliseconds. Then other processes can continue the job. */
  readonly leaseMs: number;
  /** Unique name of this process. */
  readonly name: string;
  readonly log: Logger;
  /** Called after each claim. */
  readonly began: (job: JobRecord) => void;
  /** Called after each attempt. */
  readonly ended?: ((job: JobRecord) => void) | undefined;
}

/** Runs the jobs of a queue that can be claimed. */
export class JobRunner {
  readonly #parts: JobRunnerParts;
  readonly #running = new Map<string, RunningJob>();
  /** The owners of the jobs that are being claimed or run, with one object for each job. */
  readonly #slots = new Set<Owner>();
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
    const { store, kinds, clock, name, log, concurrency, began } = this.#parts;
    const stored = await store.find(id);
    if (this.#isClosed || stored === undefined || !isOpen(stored.job)) return false;
    const kind = kinds.get(stored.job.kind);
    if (kind === undefined) {
      log.warn({ job: id, kind: stored.job.kind }, 'a job waits for a process that supports its kind');
      return false;
    }
    const { owner } = stored.job;
    if (!hasSlot(owner, [...this.#slots], concurrency)) return false;
    this.#slots.add(owner);
    try {
      const claimedAtMs = clock.monotonicMs();
      const claim = await store.claim(stored, name, clock.wallMs());
      if (claim === undefined) return false;
      began(claim.job);
      await this.#work(kind, claim, claimedAtMs);
      return true;
    } finally {
      this.#slots.delete(owner);
    }
  }

  async #work(kind: JobKind, claim: JobClaim, claimedAtMs: number): Promise<void> {
    const { clock, leaseMs, log } = this.#parts;
    const { id, attempts, isCancelled, owner } = claim.job;
    if (isCancelled === true) return this.#end(claim, (job) => cancelled(job, clock.wallMs()));
    if (attempts > ATTEMPTS_MAX) {
      const reason = new HoldfastError('HF_INTERNAL', {
        detail: `${ATTEMPTS_MAX} processes ended during the job`,
      });
      return this.#end(claim, (job) => failed(job, reason, clock.wallMs(), this.#parts.random));
    }
    // While the store cannot confirm the credential, the job continues, as a request does.
    const onTick = (): void => void this.#authorize(kind, claim.job, running).catch(() => undefined);
    const running = new RunningJob({ claim, claimedAtMs, clock, leaseMs, log, onTick });
    this.#running.set(id, running);
    if (this.#isClosed) running.stop('stopping');
    log.info({ job: id, kind: kind.name, attempt: attempts }, 'a job begins');
    let ended: (job: JobRecord) => JobRecord;
    try {
      const origin = { actor: { type: 'principal', id: owner.id, tenant: owner.tenant }, job: id } as const;
      const result = await actAs(
        () => origin,
        () => this.#attempt(kind, claim, running),
      );
      ended = (job) => finished(job, result, clock.wallMs());
    } catch (error) {
      const parameters = kind.parameters.safeParse(claim.job.parameters);
      ended = this.#ruleFor(
        running,
        error,
        parameters.success && kind.reportsOutcome?.(parameters.data) === true,
      );
    } finally {
      running.close();
      this.#running.delete(id);
    }
    if (running.stopped === 'lost') return;
    await this.#end(claim, (job) => ended(running.latest(job)));
  }

  async #attempt(kind: JobKind, claim: JobClaim, running: RunningJob): Promise<unknown> {
    const { handles, clock } = this.#parts;
    const { id, fence, owner } = claim.job;
    const parameters = kind.parameters.parse(claim.job.parameters);
    const caller = await this.#authorize(kind, claim.job, running);
    const client = await handles.forJob(caller, id, kind.keyspaceIds?.(parameters));
    const { budget, usage } = client.caller;
    const turnEndMs =
      clock.monotonicMs() + (owner.isAdministrator === true ? Number.POSITIVE_INFINITY : TURN_MS);
    const pace = async (): Promise<void> => {
      const nowMs = clock.monotonicMs();
      const debtMs = Math.ceil(budget?.debtMs(nowMs) ?? 0);
      if (debtMs > SHORT_WAIT_MS || nowMs >= turnEndMs) throw new Pause(debtMs);
      if (debtMs > 0) await sleep(clock, debtMs);
      running.signal.throwIfAborted();
    };
    await pace();
    usage?.request();
    budget?.spendOperations(clock.monotonicMs(), 1);
    return kind.run({
      id,
      fence,
      parameters,
      client,
      pace,
      signal: running.signal,
      get checkpoint() {
        return claim.job.checkpoint;
      },
      progress: (progress) => running.progress(progress),
      save: (checkpoint) => running.save(checkpoint),
    });
  }

  /** The owner with its present rights. @throws HoldfastError after stopping the job if the owner could not start it now */
  async #authorize(kind: JobKind, { owner, parameters }: JobRecord, running: RunningJob): Promise<Caller> {
    const caller = await this.#parts.owners.findCaller(owner);
    try {
      if (caller === undefined) throw new HoldfastError('HF_UNAUTHENTICATED');
      kind.permit(caller, kind.parameters.parse(parameters));
      return caller;
    } catch (error) {
      running.stop(caller === undefined ? 'orphaned' : 'forbidden', error);
      throw error;
    }
  }

  #ruleFor(
    { stopped, signal }: RunningJob,
    error: unknown,
    reportsOutcome: boolean,
  ): (job: JobRecord) => JobRecord {
    const { clock, random } = this.#parts;
    switch (stopped) {
      case 'cancelled':
        return (job) => cancelled(job, clock.wallMs());
      case 'stopping':
        return (job) => givenBack(job, clock.wallMs());
      case 'orphaned':
        return (job) => cancelled(orphaned(job, clock.wallMs()), clock.wallMs());
      case 'forbidden':
        return (job) => failed(job, asError(signal.reason).cause, clock.wallMs(), random);
      case 'lost':
      case undefined:
        if (error instanceof Pause)
          return (job) => paused(job, clock.wallMs() + error.delayMs, clock.wallMs());
        return (job) => failed(job, error, clock.wallMs(), random, reportsOutcome);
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
