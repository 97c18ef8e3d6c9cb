import type { ScheduleDefinition, ScheduleInfo } from '@holdfast/coordination';
import type { CallOptions } from '@holdfast/transport';
import { SCHEDULES } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import { json } from '../codec.ts';
import { defineDecoded, toJsonText } from './json-text.ts';
import type { Session } from './session.ts';

export interface NewSchedule extends Omit<ScheduleDefinition, 'body'> {
  /** The body of every message, at most 16 KiB as JSON. Default `null`. */
  readonly body?: unknown;
}

export interface Schedule extends Omit<ScheduleInfo, 'body'> {
  /** Reading it throws if it has a number that JavaScript would round. */
  readonly body: unknown;
}

/**
 * The schedules of a keyspace. The cluster enqueues exactly one message for each occurrence of a schedule, whether or not a client is
 * running.
 *
 * ```ts
 * await shop.schedules.put('nightly', { cron: '0 3 * * *', timeZone: 'Europe/Berlin', queue: 'reports' });
 * ```
 */
export class Schedules {
  static {
    checkMethods<Schedules>(this.prototype, SCHEDULES);
  }

  readonly #session: Session;
  readonly #keyspace: string;

  /** @internal */
  constructor(session: Session, keyspace: string) {
    this.#session = session;
    this.#keyspace = keyspace;
  }

  /**
   * Creates or replaces a schedule. The same definition again changes nothing, so every process can call this when it starts.
   *
   * @throws HoldfastError `HF_BAD_REQUEST` for an invalid expression or time zone; `HF_QUOTA_EXCEEDED` beyond 1,000 schedules
   */
  async put(name: string, schedule: NewSchedule, options: CallOptions = {}): Promise<Schedule> {
    const body = schedule.body === undefined ? undefined : toJsonText(json(), schedule.body);
    const request = { ...schedule, keyspace: this.#keyspace, name, body };
    return toSchedule(await this.#session.coordination.putSchedule(request, options));
  }

  /** Undefined if there is none. */
  async get(name: string, options: CallOptions = {}): Promise<Schedule | undefined> {
    const found = await this.#session.coordination.getSchedule({ keyspace: this.#keyspace, name }, options);
    return found && toSchedule(found);
  }

  /** Returns whether it existed. The messages that it has enqueued stay in their queue. */
  async delete(name: string, options: CallOptions = {}): Promise<boolean> {
    const named = { keyspace: this.#keyspace, name };
    return (await this.#session.coordination.deleteSchedule(named, options)).deleted;
  }

  /**
   * Skips its occurrences until it is resumed, even if it is put again.
   *
   * @throws HoldfastError `HF_SCHEDULE_NOT_FOUND`
   */
  async pause(name: string, options: CallOptions = {}): Promise<Schedule> {
    const named = { keyspace: this.#keyspace, name };
    return toSchedule(await this.#session.coordination.pauseSchedule(named, options));
  }

  /**
   * Continues with the next occurrence in the future.
   *
   * @throws HoldfastError `HF_SCHEDULE_NOT_FOUND`
   */
  async resume(name: string, options: CallOptions = {}): Promise<Schedule> {
    const named = { keyspace: this.#keyspace, name };
    return toSchedule(await this.#session.coordination.resumeSchedule(named, options));
  }

  /**
   * Enqueues one additional message now, even during a pause, and returns its id.
   *
   * @throws HoldfastError `HF_SCHEDULE_NOT_FOUND`; `HF_CONFLICT` if `overlap` is `skip` and the last message is unfinished
   */
  async run(name: string, options: CallOptions = {}): Promise<string> {
    const named = { keyspace: this.#keyspace, name };
    return (await this.#session.coordination.runSchedule(named, options)).id;
  }

  /** In the order of their names. The deadline applies to each page. */
  async *list({
    prefix,
    ...options
  }: CallOptions & { readonly prefix?: string | undefined } = {}): AsyncGenerator<Schedule, void, undefined> {
    let after: string | undefined;
    do {
      const request = { keyspace: this.#keyspace, prefix, after };
      const { schedules, next } = await this.#session.coordination.listSchedules(request, options);
      yield* schedules.map(toSchedule);
      after = next;
    } while (after !== undefined);
  }
}

function toSchedule(info: ScheduleInfo): Schedule {
  const schedule = { ...info };
  defineDecoded(schedule, 'body', json(), info.body);
  // A copy without an unreadable body would erase it in a later put.
  return Object.defineProperty(schedule, 'body', { enumerable: true });
}
