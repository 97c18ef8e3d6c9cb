import { type Clock, PeriodicTask } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { ClaimLostError, type JobClaim } from '../record/job-claim.ts';
import type { JobProgress, JobRecord } from '../record/job-record.ts';

/** Largest checkpoint, in bytes of JSON. */
const CHECKPOINT_BYTES_MAX = 512 * 1024;
/** Shortest interval for storing progress, in milliseconds. */
const PROGRESS_MS = 1000;

/** Why a job must stop early. `lost`: another process may be running it. `orphaned`: the credential of its owner has ended. */
export type StopReason = 'cancelled' | 'stopping' | 'lost' | 'orphaned' | 'forbidden';

export interface RunningJobParts {
  readonly claim: JobClaim;
  /** When the claim was requested (monotonic ms): its lease began after this. */
  readonly claimedAtMs: number;
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly log: Logger;
  /** Called about once a second. */
  readonly onTick?: () => void;
}

/** Renews the claim of a running job, and stores its progress. */
export class RunningJob {
  readonly #parts: RunningJobParts;
  readonly #abort = new AbortController();
  #progress: JobProgress | undefined;
  #isChanged = false;
  #renewedAtMs: number;
  readonly #task: PeriodicTask;
  #stopped: StopReason | undefined;
  #updating = false;

  constructor(parts: RunningJobParts) {
    this.#parts = parts;
    this.#renewedAtMs = parts.claimedAtMs;
    this.#task = new PeriodicTask({
      clock: parts.clock,
      intervalMs: Math.min(PROGRESS_MS, parts.leaseMs / 3),
      run: () => this.#tick(),
    }).start();
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  get stopped(): StopReason | undefined {
    return this.#stopped;
  }

  progress(progress: JobProgress): void {
    this.#progress = progress;
    this.#isChanged = true;
  }

  async save(checkpoint: unknown): Promise<void> {
    const bytes = Buffer.byteLength(JSON.stringify(checkpoint) ?? '');
    if (bytes > CHECKPOINT_BYTES_MAX) {
      const detail = `the checkpoint has ${bytes} bytes, the limit is ${CHECKPOINT_BYTES_MAX}`;
      throw new HoldfastError('HF_VALUE_TOO_LARGE', { detail });
    }
    this.signal.throwIfAborted();
    await this.#update((job) => ({ ...job, checkpoint }));
  }

  stop(reason: StopReason, cause?: unknown): void {
    if (this.#stopped !== undefined) return;
    this.#stopped = reason;
    this.#abort.abort(new HoldfastError('HF_CANCELLED', { detail: `the job is ${reason}`, cause }));
  }

  /** Checks immediately whether the job must stop. */
  poke(): void {
    void this.#renew();
  }

  /** The job has ended: stops the renewals. */
  close(): void {
    this.#task.close();
  }

  /** The record with the last progress. */
  latest(job: JobRecord): JobRecord {
    return this.#progress === undefined ? job : { ...job, progress: this.#progress };
  }

  #tick(): void {
    const { clock, leaseMs } = this.#parts;
    this.#parts.onTick?.();
    const ageMs = clock.monotonicMs() - this.#renewedAtMs;
    // Also while a renewal is in progress: its response can take longer than the lease.
    if (ageMs >= leaseMs) this.#lose();
    else if ((ageMs >= leaseMs / 3 || this.#isChanged) && !this.#updating) void this.#renew();
  }

  async #renew(): Promise<void> {
    this.#updating = true;
    try {
      await this.#update((job) => job);
    } catch {
      // Relevant errors were already handled.
    } finally {
      this.#updating = false;
    }
  }

  async #update(rule: (job: JobRecord) => JobRecord): Promise<void> {
    const { claim, clock, leaseMs } = this.#parts;
    const requestedAtMs = clock.monotonicMs();
    const hasProgress = this.#isChanged;
    this.#isChanged = false;
    try {
      const job = await claim.update((before) => rule(hasProgress ? this.latest(before) : before));
      this.#renewedAtMs = requestedAtMs;
      if (job.isCancelled === true) this.stop('cancelled');
    } catch (error) {
      // The lease began after the last renewal was sent, so no other process can have claimed the job before this time.
      const isOver = clock.monotonicMs() - this.#renewedAtMs >= leaseMs;
      if (error instanceof ClaimLostError || isOver) this.#lose(error);
      throw error;
    }
  }

  /** A lost attempt leaves no error in the record, so only the log explains the next one. */
  #lose(err?: unknown): void {
    if (this.#stopped !== undefined) return;
    const { claim, clock, log } = this.#parts;
    const unrenewedMs = Math.round(clock.monotonicMs() - this.#renewedAtMs);
    log.warn({ job: claim.job.id, unrenewedMs, err }, 'another process may take over a job');
    this.stop('lost');
  }
}
