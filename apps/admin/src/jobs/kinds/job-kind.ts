import type { Caller } from '@holdfast/access';
import type { z } from 'zod';
import type { CallerHandle } from '../../access/caller-handle.ts';
import type { JobProgress } from '../record/job-record.ts';

/** The context of a running job. */
export interface JobContext<P = unknown> {
  readonly id: string;
  readonly parameters: P;
  /** The cluster as the owner of the job may use it. A job has no other way to data. */
  readonly client: CallerHandle;
  /**
   * Aborted when the job is cancelled, when this process stops, or when another process may have claimed the job. The
   * job must then stop immediately.
   */
  readonly signal: AbortSignal;
  /** The last value of {@link save}, possibly from another process; undefined at the first start. */
  readonly checkpoint: unknown;
  /** Increases with every claim of the job. */
  readonly fence: number;
  /** Progress for users, stored about once a second. */
  progress(progress: JobProgress): void;
  /**
   * Stores the position from which the job continues after an interruption, as JSON.
   *
   * @throws HoldfastError HF_VALUE_TOO_LARGE beyond CHECKPOINT_BYTES_MAX
   */
  save(checkpoint: unknown): Promise<void>;
  /**
   * Waits until the rate limits of the owner allow more work. Call it where the job can continue from its checkpoint: after a long turn
   * or before a long wait, it ends the attempt by throwing, so that other jobs can run.
   */
  pace(): Promise<void>;
}

/** One kind of job. */
export interface JobKind<P = unknown> {
  readonly name: string;
  /** Description for users. */
  readonly description: string;
  readonly parameters: z.ZodType<P>;
  /**
   * Adds parameters that are read from the cluster, when a job is created. {@link permit} is called before and after it.
   * @throws HoldfastError
   */
  complete?(parameters: P, findKeyspaceId: (name: string) => Promise<number>): Promise<P>;
  /** The ids that {@link complete} has found, by name. The job never reaches later keyspaces with these names. */
  keyspaceIds?(parameters: P): Readonly<Record<string, number>> | undefined;
  /** The name of the object that the job works on. Only one job at a time works on a target. */
  target(parameters: P): string;
  /** @throws HoldfastError when the caller cannot start, see or continue this job. */
  permit(caller: Caller, parameters: P): void;
  /** @throws HoldfastError `HF_UNSUPPORTED` when the settings of this process cannot run such jobs */
  checkConfigured?(): void;
  /** Whether an error of {@link run} with the outcome `not_applied` means that the whole run has changed nothing, and not only its last call. */
  reportsOutcome?(parameters: P): boolean;
  /**
   * Runs the job to its end. It must be idempotent: it can run twice, and another process can still be finishing the
   * same work.
   *
   * @returns the result, as JSON
   */
  run(context: JobContext<P>): Promise<unknown>;
}

export type JobKinds = ReadonlyMap<string, JobKind>;

export function jobKinds(kinds: readonly JobKind[]): JobKinds {
  return new Map(kinds.map((kind) => [kind.name, kind]));
}
