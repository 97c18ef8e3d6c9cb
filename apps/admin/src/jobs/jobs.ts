import {
  AccessDenied,
  type Caller,
  getRecordReader,
  type RecordsChange,
  scopedKey,
  type StoredOwner,
  type SystemRecords,
  toStoredOwner,
} from '@holdfast/access';
import type { DirectClient } from '@holdfast/client/direct';
import { readParameters } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import type { JobKind, JobKinds } from './kinds/job-kind.ts';
import type { JobQueue } from './queue/job-queue.ts';
import { cancelRequested, newJob, retryRequested } from './record/job-changes.ts';
import { type JobRecord, newJobId } from './record/job-record.ts';
import { JobStore } from './record/job-store.ts';
import { JobFeeder } from './run/job-feeder.ts';
import { JobRunner, type JobRunnerParts } from './run/job-runner.ts';

export interface JobsParts extends Omit<JobRunnerParts, 'store' | 'began'> {
  /** Without it, idempotency keys have no effect. */
  readonly recordedCalls?: DirectClient['recordedCalls'];
  readonly records: SystemRecords;
  readonly queue: JobQueue;
}

/** A kind and valid parameters for it. */
export interface JobRequest {
  readonly kind: JobKind;
  readonly parameters: JobRecord['parameters'];
}

/** Most jobs of one page. */
export const JOB_PAGE_MAX = 200;
/** Most jobs that one request reads to find matching ones. */
const SEEN_MAX = 1000;

export interface StartOptions {
  /** In milliseconds since 1970. Default: at once. */
  readonly dueAtMs?: number | undefined;
  /** For a day, a request with the same key returns the same job. */
  readonly idempotencyKey?: string | undefined;
}

export interface JobQuery {
  readonly state?: JobRecord['state'] | undefined;
  readonly kind?: string | undefined;
  /** Only jobs that are older than the one with this id. */
  readonly before?: string | undefined;
  readonly limit: number;
}

/** The API for the jobs of the cluster, and the execution of jobs in this process. */
export class Jobs {
  readonly kinds: JobKinds;
  readonly #parts: JobsParts;
  readonly #store: JobStore;
  readonly #runner: JobRunner;
  readonly #feeder: JobFeeder;

  constructor(parts: JobsParts) {
    const { records, kinds, leaseMs, queue, concurrency, clock, random } = parts;
    this.#parts = parts;
    this.kinds = kinds;
    this.#store = new JobStore(records, leaseMs, { clock, random });
    this.#runner = new JobRunner({ ...parts, store: this.#store, began: (job) => this.#feeder.began(job) });
    this.#feeder = new JobFeeder({
      ...parts,
      store: this.#store,
      runner: this.#runner,
    });
    queue.work(async (id) => {
      // After a job, its target is free for the next one, or it needs another attempt.
      if (await this.#runner.run(id)) this.#feeder.wake();
    }, concurrency);
    this.#feeder.wake();
  }

  get runningCount(): number {
    return this.#runner.runningCount;
  }

  /** @throws HoldfastError HF_BAD_REQUEST for an unknown kind or invalid parameters, and errors of the kind. */
  async start(
    caller: Caller,
    kind: string,
    given: unknown,
    { dueAtMs, idempotencyKey }: StartOptions = {},
  ): Promise<JobRecord> {
    // Before the record of the idempotency key is read or written.
    const owner = toStoredOwner(caller);
    this.permitted(caller, kind, given);
    const start = (): Promise<JobRecord> => this.#start(caller, owner, kind, given, dueAtMs);
    const request = { kind, given, dueAtMs };
    const call = {
      idempotencyKey: scopedKey(caller, idempotencyKey),
      principal: getRecordReader(caller),
      request,
    };
    return this.#parts.recordedCalls?.run(call, start) ?? start();
  }

  async #start(
    caller: Caller,
    owner: StoredOwner,
    kindName: string,
    given: unknown,
    dueAtMs: number | undefined,
  ): Promise<JobRecord> {
    const nowMs = this.#parts.clock.wallMs();
    const id = newJobId(nowMs);
    const { kind, parameters } = await this.completed(caller, kindName, given);
    const job = newJob(
      { id, kind: kind.name, parameters, target: kind.target(parameters), owner },
      nowMs,
      dueAtMs,
    );
    await this.#store.create(job);
    this.#feeder.wake();
    return job;
  }

  /**
   * Creates a job without a request, with the present rights of its owner.
   *
   * @param request its parameters are already complete
   * @param more is applied together with the creation
   * @returns undefined if the credential of the owner has ended
   * @throws HoldfastError like {@link start}; HF_CONFLICT if a job has this id, or a check of `more` fails
   */
  async startFor(
    owner: StoredOwner,
    request: Pick<JobRecord, 'id' | 'kind' | 'parameters' | 'schedule'>,
    more: RecordsChange,
  ): Promise<JobRecord | undefined> {
    const caller = await this.#parts.owners.findCaller(owner);
    if (caller === undefined) return undefined;
    const { kind, parameters } = this.permitted(caller, request.kind, request.parameters);
    const job = newJob(
      { ...request, parameters, target: kind.target(parameters), owner: toStoredOwner(caller) },
      this.#parts.clock.wallMs(),
    );
    await this.#store.create(job, more);
    this.#feeder.wake();
    return job;
  }

  /** @throws HoldfastError HF_NOT_FOUND, also for a job that the caller cannot see */
  async find(caller: Caller, id: string): Promise<JobRecord> {
    const stored = await this.#store.find(id);
    if (stored === undefined) throw new HoldfastError('HF_NOT_FOUND');
    if (!this.maySee(caller, stored.job)) throw new AccessDenied('HF_NOT_FOUND');
    return stored.job;
  }

  /** The newest jobs that the caller may see. A page can have fewer jobs than requested, or none, and still have a `next`. */
  async list(
    caller: Caller,
    { state, kind, before, limit }: JobQuery,
  ): Promise<{ readonly jobs: readonly JobRecord[]; readonly next?: string | undefined }> {
    const isWanted = (job: JobRecord): boolean =>
      (state === undefined || job.state === state) &&
      (kind === undefined || job.kind === kind) &&
      this.maySee(caller, job);
    const jobs: JobRecord[] = [];
    let next = before;
    for (let seen = 0; seen < SEEN_MAX; seen += JOB_PAGE_MAX) {
      const page = await this.#store.list(next, JOB_PAGE_MAX);
      for (const job of page) {
        if (jobs.length === limit) return { jobs, next };
        if (isWanted(job)) jobs.push(job);
        next = job.id;
      }
      if (page.length < JOB_PAGE_MAX) return { jobs };
    }
    return { jobs, next };
  }

  /** Cancels a waiting or running job. A completed one stays unchanged. @throws HoldfastError */
  async cancel(caller: Caller, id: string): Promise<JobRecord> {
    await this.#permitChange(caller, id);
    return this.#change(id, (job) => cancelRequested(job, this.#parts.clock.wallMs()));
  }

  /**
   * Runs a failed job again from its checkpoint. One that waits for its next attempt runs now. The job then belongs to the
   * caller, because the key of its creator may have been revoked.
   *
   * @throws HoldfastError
   */
  async retry(caller: Caller, id: string): Promise<JobRecord> {
    const owner = toStoredOwner(caller);
    await this.#permitChange(caller, id);
    return this.#store.admit({ id, owner }, () =>
      this.#change(id, (job) => ({ ...retryRequested(job, this.#parts.clock.wallMs()), owner })),
    );
  }

  /** For callers that could start the job, and for those that can read all keyspaces. */
  maySee(caller: Caller, { kind, parameters }: Pick<JobRecord, 'kind' | 'parameters'>): boolean {
    if (caller.mayCluster('read')) return true;
    try {
      this.permitted(caller, kind, parameters);
      return true;
    } catch {
      return false;
    }
  }

  /** Interrupts the running jobs. Another process continues them, or this one after a restart. */
  async close(): Promise<void> {
    this.#feeder.close();
    this.#runner.close();
    await this.#parts.queue.close();
  }

  async #permitChange(caller: Caller, id: string): Promise<void> {
    const { kind, parameters } = await this.find(caller, id);
    this.permitted(caller, kind, parameters);
  }

  async #change(id: string, rule: (job: JobRecord) => JobRecord): Promise<JobRecord> {
    const job = await this.#store.change(id, rule);
    this.#runner.poke(id);
    this.#feeder.wake();
    return job;
  }

  /** As {@link permitted}, with the parameters that a new job or schedule reads from the cluster. */
  async completed(caller: Caller, name: string, given: unknown): Promise<JobRequest> {
    const { kind, parameters } = this.permitted(caller, name, given);
    kind.checkConfigured?.();
    if (kind.complete === undefined) return { kind, parameters };
    return this.permitted(
      caller,
      name,
      await kind.complete(parameters, (keyspace) => this.#parts.handles.findKeyspaceId(caller, keyspace)),
    );
  }

  /** @throws HoldfastError unless the parameters are valid, and the caller may start such a job */
  permitted(caller: Caller, name: string, given: unknown): JobRequest {
    const kind = this.kinds.get(name);
    if (kind === undefined) {
      const known = [...this.kinds.keys()].join(', ');
      throw new HoldfastError('HF_BAD_REQUEST', { detail: `there is no kind ${name}; there are ${known}` });
    }
    const parameters = readParameters(given, kind.parameters) as JobRecord['parameters'];
    kind.permit(caller, parameters);
    return { kind, parameters };
  }
}
