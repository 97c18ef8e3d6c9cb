import { hasCode } from '@holdfast/wire';
import type { ProducerSource } from '../producers/producer-run.ts';
import { Cron } from './cron.ts';
import { type ScheduleCheckpoint, type StoredSchedule, takeOccurrences } from './occurrences.ts';

/** Enqueues the occurrences that are due by the clock of the cluster. */
export const SCHEDULE_SOURCE: ProducerSource<StoredSchedule, ScheduleCheckpoint> = {
  kind: 'schedule',
  isContinuous: false,
  async run(run) {
    const { name, definition, checkpoint: before } = run.record;
    if (before.nextAtMs > run.nowMs) return before.nextAtMs - run.nowMs;
    const { cron, timeZone, queue, body, priority, group, maxAttempts, backoffMs } = definition;
    const { clock } = run.transport;
    const beganMs = clock.monotonicMs();
    let taken: ReturnType<typeof takeOccurrences>;
    try {
      taken = takeOccurrences(new Cron(cron, timeZone), definition, before, run.nowMs);
    } catch (error) {
      // The process that has accepted the schedule can know more time zones than this one.
      if (!hasCode(error, 'HF_BAD_REQUEST')) throw error;
      await run.fail(error.detail ?? error.message);
      return Number.POSITIVE_INFINITY;
    }
    const messages = taken.occurrences.map((scheduledAtMs) => ({
      body,
      priority,
      group,
      maxAttempts,
      backoffMs,
      origin: { schedule: name, scheduledAtMs },
    }));
    await run.commit(taken.checkpoint, { queue, messages });
    return taken.checkpoint.nextAtMs - run.nowMs - (clock.monotonicMs() - beganMs);
  },
};
