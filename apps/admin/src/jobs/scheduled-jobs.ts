import { AccessDenied, type Caller, findOwner, type Owners, type SystemRecords } from '@holdfast/access';
import type { JobSchedules, ReceivedMessage, ScheduleDefinition, ScheduleInfo } from '@holdfast/coordination';
import { type Clock, PeriodicTask } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import { hasCode, HoldfastError } from '@holdfast/wire';
import type { Jobs } from './jobs.ts';
import { type JobRecord, newJobId } from './record/job-record.ts';
import { OPEN_JOBS } from './record/job-steps.ts';

/** Followed by the name of a schedule: the system record with its {@link LastJob}. */
const LAST_JOBS = 'job-last/';
/** The longest wait for an occurrence, or for the first schedule of the cluster, in milliseconds. */
const WAIT_MS = 60_000;
const RETRY_DELAY_MS = 1000;

type JobTemplate = Pick<JobRecord, 'kind' | 'parameters'>;

interface LastJob {
  readonly id: string;
  /** The job stands for all occurrences up to this one, in milliseconds since 1970. */
  readonly occurrenceMs: number;
}

export type NewJobSchedule = JobTemplate & Pick<ScheduleDefinition, 'cron' | 'timeZone' | 'ownerKey'>;

export interface JobSchedule extends ScheduleInfo, JobTemplate {
  readonly lastJob: LastJob | undefined;
}

interface Parts {
  readonly jobs: Jobs;
  readonly schedules: JobSchedules;
  readonly records: SystemRecords;
  readonly owners?: Pick<Owners, 'findApiKey'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The API for the schedules of jobs, and the worker of their queue. The data nodes enqueue their occurrences (ADR 0146). */
export class ScheduledJobs {
  readonly #parts: Parts;
  readonly #closing = new AbortController();
  readonly #task: PeriodicTask;

  constructor(parts: Parts) {
    this.#parts = parts;
    // Consecutive failures with the same reason are logged once.
    let loggedReason = '';
    this.#task = new PeriodicTask({
      clock: parts.clock,
      intervalMs: (failures) => (failures > 0 ? RETRY_DELAY_MS : WAIT_MS),
      run: async () => {
        await this.#receive();
        loggedReason = '';
      },
      failed({ message: reason }) {
        if (reason !== loggedReason) parts.log.warn({ reason }, 'scheduled jobs cannot be started now');
        loggedReason = reason;
      },
    });
    this.#task.startNow();
  }

  /** Those that the caller can see, by name. */
  async list(caller: Caller): Promise<readonly JobSchedule[]> {
    const { jobs, schedules } = this.#parts;
    const visible = (await schedules.list()).filter((schedule) => jobs.maySee(caller, toTemplate(schedule)));
    return Promise.all(visible.map((schedule) => this.#describe(schedule)));
  }

  /** Those that start no jobs, whoever may see them. */
  async listStopped(): Promise<readonly { readonly name: string; readonly failure: string }[]> {
    return (await this.#parts.schedules.list()).flatMap((schedule) => {
      const failure = schedule.failure ?? this.#findObstacle(toTemplate(schedule).kind);
      return failure === undefined ? [] : { name: schedule.name, failure };
    });
  }

  /** Creates or replaces a schedule. @throws HoldfastError like `Jobs.start` and {@link findOwner} */
  async put(caller: Caller, name: string, request: NewJobSchedule, ifVersion?: number): Promise<JobSchedule> {
    const { jobs, schedules, owners } = this.#parts;
    const { kind, parameters: given, cron, timeZone, ownerKey } = request;
    jobs.permitted(caller, kind, given);
    const key = await findOwner(caller, ownerKey, owners, (owner) => jobs.permitted(owner, kind, given));
    const before = await schedules.get(name);
    // The error of its kind would name its keyspace.
    if (before !== undefined && !jobs.maySee(caller, toTemplate(before)))
      throw new AccessDenied('HF_FORBIDDEN', {}, 'Somebody else has a schedule with this name.');
    if (before !== undefined) this.#permit(caller, before);
    const { parameters } = await jobs.completed(key, kind, given);
    const schedule = await schedules.put(
      name,
      { cron, timeZone, body: JSON.stringify({ kind, parameters }) },
      key.owner,
      ifVersion,
    );
    this.#task.wake();
    return this.#describe(schedule);
  }

  /** Its jobs remain. @throws HoldfastError HF_NOT_FOUND */
  async delete(caller: Caller, name: string): Promise<void> {
    const { jobs, schedules, records } = this.#parts;
    const schedule = await schedules.get(name);
    if (schedule === undefined) throw new HoldfastError('HF_NOT_FOUND');
    if (!jobs.maySee(caller, toTemplate(schedule))) throw new AccessDenied('HF_NOT_FOUND');
    this.#permit(caller, schedule);
    await schedules.delete(name);
    await records.change({ checks: [], steps: [{ key: LAST_JOBS + name }] });
  }

  /** An occurrence that it has not acknowledged returns to the queue. */
  close(): void {
    this.#closing.abort();
    this.#task.close();
  }

  #permit(caller: Caller, schedule: ScheduleInfo): void {
    const { kind, parameters } = toTemplate(schedule);
    this.#parts.jobs.permitted(caller, kind, parameters);
  }

  async #describe(schedule: ScheduleInfo): Promise<JobSchedule> {
    const last = await this.#parts.records.get(LAST_JOBS + schedule.name);
    const template = toTemplate(schedule);
    const failure = schedule.failure ?? this.#findObstacle(template.kind);
    return { ...schedule, ...template, failure, lastJob: last?.json as LastJob | undefined };
  }

  /** Why the jobs of a kind fail in this process. */
  #findObstacle(kind: string): string | undefined {
    try {
      this.#parts.jobs.kinds.get(kind)?.checkConfigured?.();
      return undefined;
    } catch (error) {
      if (!hasCode(error, 'HF_UNSUPPORTED')) throw error;
      return error.detail;
    }
  }

  async #receive(): Promise<void> {
    const messages = await this.#parts.schedules.receive(WAIT_MS, this.#closing.signal);
    if (messages === undefined) return;
    const bySchedule = Map.groupBy(messages, ({ schedule = '' }) => schedule);
    await Promise.all(Array.from(bySchedule, ([name, own]) => this.#handle(name, own)));
    // The queue exists, so the next request can wait in it.
    this.#task.wake();
  }

  async #handle(name: string, messages: readonly ReceivedMessage[]): Promise<void> {
    const { schedules, log } = this.#parts;
    try {
      await this.#start(name, messages);
    } catch (error) {
      // After any other error, the messages are delivered again.
      if (!hasCode(error, 'HF_BAD_REQUEST', 'HF_FORBIDDEN', 'HF_KEYSPACE_NOT_FOUND', 'HF_QUOTA_EXCEEDED'))
        throw error;
      log.warn({ schedule: name, reason: error.message }, 'an occurrence of a schedule is skipped');
    }
    await Promise.all(messages.map((message) => schedules.acknowledge(message)));
  }

  /** Starts at most one job for all occurrences so far. Its definition and its owner come from the schedule, not from a message. */
  async #start(name: string, messages: readonly ReceivedMessage[]): Promise<void> {
    const { jobs, schedules, records, clock, log } = this.#parts;
    const key = LAST_JOBS + name;
    // A deletion removes them in the opposite order.
    const stored = await records.get(key);
    const schedule = await schedules.get(name);
    if (schedule?.owner === undefined || schedule.lastAtMs === undefined || schedule.failure !== undefined)
      return;
    const last = stored?.json as LastJob | undefined;
    const isDue = ({ body, scheduledAtMs = 0 }: ReceivedMessage): boolean =>
      body === schedule.body && scheduledAtMs > (last?.occurrenceMs ?? 0);
    if (!messages.some(isDue)) return;
    if (last !== undefined && (await records.get(OPEN_JOBS + last.id)) !== undefined) {
      log.warn({ schedule: name, job: last.id }, 'the last job of a schedule still runs');
      return;
    }
    const next: LastJob = { id: newJobId(clock.wallMs()), occurrenceMs: schedule.lastAtMs };
    await jobs.startFor(
      schedule.owner,
      { ...toTemplate(schedule), id: next.id, schedule: name },
      { checks: [{ key, expect: stored?.revision ?? 'absent' }], steps: [{ key, json: next }] },
    );
  }
}

function toTemplate({ body }: ScheduleInfo): JobTemplate {
  return JSON.parse(body) as JobTemplate;
}
