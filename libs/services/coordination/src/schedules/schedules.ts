import { findTimeZoneProblem } from '@holdfast/io';
import type { Named } from '@holdfast/transport';
import { badRequest, HoldfastError } from '@holdfast/wire';
import type { ListQueuesRequest } from '../coordination.ts';
import {
  CATCH_UP_MS_DEFAULT,
  CATCH_UP_MS_MIN,
  checkInteger,
  checkJson,
  checkName,
  CLUSTER_SCHEDULES_MAX,
  DELAY_MS_MAX,
  KEYSPACE_SCHEDULES_MAX,
  SCHEDULE_BODY_BYTES_MAX,
} from '../limits.ts';
import { refuseOwnerKey } from '../producers/owner-key.ts';
import { type ProducerKind, toOwnerInfo } from '../producers/producer-rows.ts';
import { type Audit, Producers } from '../producers/producers.ts';
import { refuseFeedQueue } from '../queues/feed-claim.ts';
import { checkMessage, formatMessageId } from '../queues/message.ts';
import { QueueKeys } from '../queues/queue-keys.ts';
import type { Call } from '../rows/call.ts';
import type { Directory } from '../rows/directory.ts';
import { readTiming } from './cron.ts';
import { type ScheduleCheckpoint, skipDue, type StoredSchedule } from './occurrences.ts';
import { SCHEDULE_SOURCE } from './schedule-source.ts';
import type { ScheduleDefinition, ScheduleInfo, SchedulePage } from './schedule-types.ts';
import { createMessage, isBlocked, readCheckpoint, type ScheduleRecord } from './schedule-record.ts';
import { QueueWriter } from '../queues/queue-writer.ts';
import type { Queues } from '../queues/queues.ts';

/** The name and the limits of schedules as producers. */
export const SCHEDULE_KIND: ProducerKind = {
  name: SCHEDULE_SOURCE.kind,
  perKeyspaceMax: KEYSPACE_SCHEDULES_MAX,
  perClusterMax: CLUSTER_SCHEDULES_MAX,
};

/** The requests for schedules. `SCHEDULE_SOURCE` enqueues their messages. */
export class Schedules {
  readonly #directory: Directory;
  readonly #producers: Producers<StoredSchedule, ScheduleCheckpoint>;

  /** @param describeBody the details of a body that the audit log may have */
  constructor(directory: Directory, audit: Audit | undefined, describeBody?: (body: string) => object) {
    this.#directory = directory;
    this.#producers = new Producers(
      {
        ...SCHEDULE_KIND,
        describe: ({ cron, timeZone, body }) => ({ cron, time_zone: timeZone, ...describeBody?.(body) }),
      },
      directory,
      audit,
    );
  }

  async put(request: Named & ScheduleDefinition, call: Call): Promise<ScheduleInfo> {
    const definition = checkDefinition(request);
    const problem = findTimeZoneProblem(definition.timeZone);
    // Programs put their schedules at every start, so one that 0.1.0 has stored can keep its zone.
    if (problem !== undefined && (await this.get(request, call))?.timeZone !== definition.timeZone)
      throw badRequest(problem);
    const cron = readTiming(definition.cron, definition.timeZone);
    refuseOwnerKey(request);
    const queue = new QueueKeys(await this.#directory.companion(request.keyspace, call), definition.queue);
    const { record } = await this.#producers.put(
      request,
      ({ record: old, nowMs }, draft) => {
        refuseFeedQueue(draft, queue);
        // A run can be stopping the schedule of the previous owner, which only a new checkpoint undoes.
        if (old !== undefined && old.failure === undefined && old.owner?.id === call.options.owner?.id) {
          if (JSON.stringify(old.definition) === JSON.stringify(definition)) return undefined;
          if (old.definition.cron === definition.cron && old.definition.timeZone === definition.timeZone)
            return { definition };
        }
        // An occurrence that is due, and that both expressions have, must not be lost.
        const afterMs = Math.min(nowMs, (old?.checkpoint.nextAtMs ?? Number.POSITIVE_INFINITY) - 1);
        return { definition, checkpoint: { ...(old && readCheckpoint(old)), nextAtMs: cron.next(afterMs) } };
      },
      call,
    );
    return toScheduleInfo(record);
  }

  async get(schedule: Named, call: Call): Promise<ScheduleInfo | undefined> {
    const { record } = await this.#producers.get(schedule, call);
    return record && toScheduleInfo(record);
  }

  async delete(schedule: Named, call: Call): Promise<{ readonly deleted: boolean }> {
    return { deleted: await this.#producers.delete(schedule, call) };
  }

  async setPaused(schedule: Named, paused: boolean, call: Call): Promise<ScheduleInfo> {
    const changed = await this.#producers.updateCheckpoint(
      schedule,
      paused ? 'pause' : 'resume',
      (record, nowMs) => {
        if ((record.checkpoint.paused ?? false) === paused) return undefined;
        const { cron, timeZone } = record.definition;
        const checkpoint = { ...readCheckpoint(record), paused };
        return paused ? checkpoint : skipDue(readTiming(cron, timeZone), checkpoint, nowMs);
      },
      call,
    );
    if (changed === undefined) throw scheduleNotFound(schedule);
    return toScheduleInfo(changed);
  }

  async run(
    schedule: Named,
    queues: Pick<Queues, 'committed'>,
    call: Call,
  ): Promise<{ readonly id: string }> {
    const companion = await this.#directory.companion(schedule.keyspace, call);
    let notify: (() => void) | undefined;
    const changed = await this.#producers.updateCheckpoint(
      schedule,
      'run',
      async (record, nowMs, draft) => {
        const { queue } = record.definition;
        if ((call.options.permittedQueue ?? queue) !== queue)
          throw new HoldfastError('HF_CONFLICT', { detail: 'another request has changed the schedule' });
        if (await isBlocked(record, companion, call)) {
          const detail = 'the last message of the schedule is unfinished, and its overlap is "skip"';
          throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
        }
        const keys = new QueueKeys(companion, queue);
        const writer = new QueueWriter(draft, keys);
        const message = createMessage(record, nowMs);
        writer.enqueue(message, 0, checkMessage(message), message.origin);
        writer.finish();
        notify = () => queues.committed(keys, writer);
        return { ...record.checkpoint, lastMessage: { queue, index: 0 } };
      },
      call,
    );
    if (changed === undefined) throw scheduleNotFound(schedule);
    notify?.();
    return { id: formatMessageId({ revision: changed.progressRevision, index: 0 }) };
  }

  async list(request: ListQueuesRequest, call: Call): Promise<SchedulePage> {
    const { records, next } = await this.#producers.list(request, call);
    return { schedules: records.map(toScheduleInfo), next };
  }
}

/** The error for a request that needs an existing schedule. */
export function scheduleNotFound({ name }: Named): HoldfastError {
  return new HoldfastError('HF_SCHEDULE_NOT_FOUND', {
    detail: `the keyspace has no schedule ${JSON.stringify(name)}`,
  });
}

function checkDefinition(given: ScheduleDefinition): StoredSchedule {
  const { cron, timeZone = 'UTC', queue, body = 'null', catchUpMs = CATCH_UP_MS_DEFAULT } = given;
  const { priority, group, maxAttempts, backoffMs } = given;
  checkName('the name of the queue', queue);
  checkJson('the body', body, SCHEDULE_BODY_BYTES_MAX);
  checkMessage({ body, priority, group, maxAttempts, backoffMs });
  checkInteger('the catch-up window', catchUpMs, CATCH_UP_MS_MIN, DELAY_MS_MAX);
  const overlap = given.overlap === 'skip' ? given.overlap : undefined;
  return { cron, timeZone, queue, body, priority, group, maxAttempts, backoffMs, catchUpMs, overlap };
}

function toScheduleInfo(record: ScheduleRecord): ScheduleInfo {
  const { lastMessage: _, paused = false, ...times } = record.checkpoint;
  return {
    name: record.name,
    version: record.revision,
    ...record.definition,
    overlap: record.definition.overlap ?? 'allow',
    paused,
    ...times,
    owner: toOwnerInfo(record.owner),
    failure: record.failure,
  };
}
