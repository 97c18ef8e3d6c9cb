import { hasCode } from '@holdfast/wire';
import { findKeyEnd, refuseSuspendedKey } from '../producers/owner-key.ts';
import type { ProducerRun, ProducerSource } from '../producers/producer-run.ts';
import { readTiming } from './cron.ts';
import { type ScheduleCheckpoint, type StoredSchedule, takeOccurrences } from './occurrences.ts';
import { createMessage, isBlocked, readCheckpoint } from './schedule-record.ts';

type Run = ProducerRun<StoredSchedule, ScheduleCheckpoint>;

/** Enqueues the occurrences that are due by the clock of the cluster, as long as the API key of the schedule is valid. */
export const SCHEDULE_SOURCE: ProducerSource<StoredSchedule, ScheduleCheckpoint> = {
  kind: 'schedule',
  isContinuous: false,
  async run(run) {
    const { clock } = run.transport;
    const beganMs = clock.monotonicMs();
    const end = await findKeyEnd(run.record.owner, run.call());
    if (end.atMs <= run.nowMs) return stop(run, end.reason);
    try {
      const nextAtMs = await enqueueDue(run);
      return Math.min(nextAtMs, end.atMs) - run.nowMs - (clock.monotonicMs() - beganMs);
    } catch (error) {
      // The process that has accepted the schedule can know more time zones than this one, and a feed can have taken its queue.
      if (!hasCode(error, 'HF_BAD_REQUEST', 'HF_FORBIDDEN')) throw error;
      return stop(run, error.detail ?? error.message);
    }
  },
};

/** @returns the next occurrence */
async function enqueueDue(run: Run): Promise<number> {
  const { record, nowMs } = run;
  const before = readCheckpoint(record);
  if (before.paused === true) return Number.POSITIVE_INFINITY;
  if (before.nextAtMs > nowMs) return before.nextAtMs;
  await refuseSuspendedKey(record.owner, run.call());
  const { cron, timeZone, queue } = record.definition;
  const { occurrences, checkpoint } = takeOccurrences(
    readTiming(cron, timeZone),
    record.definition,
    before,
    nowMs,
    await isBlocked(record, run.id.companion, run.call()),
  );
  const messages = occurrences.map((atMs) => createMessage(record, atMs));
  const lastMessage = messages.length === 0 ? before.lastMessage : { queue, index: messages.length - 1 };
  await run.commit({ ...checkpoint, lastMessage }, { queue, messages });
  return checkpoint.nextAtMs;
}

async function stop(run: Run, reason: string): Promise<number> {
  // A failure rewrites the row, whose revision can be a part of the id of the last message.
  if (run.record.checkpoint.lastMessage !== undefined) await run.commit(readCheckpoint(run.record));
  await run.fail(reason);
  return Number.POSITIVE_INFINITY;
}
