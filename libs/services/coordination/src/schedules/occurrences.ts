import { MESSAGE_BYTES_MAX, MESSAGES_MAX } from '../limits.ts';
import type { Cron } from './cron.ts';
import type { ScheduleInfo } from './schedule-types.ts';

export type ScheduleCheckpoint = Pick<ScheduleInfo, 'nextAtMs' | 'lastAtMs' | 'skipped'>;
export type StoredSchedule = Omit<ScheduleInfo, keyof ScheduleCheckpoint | 'name' | 'failure' | 'owner'>;

/** The occurrences that one transaction enqueues at the time `nowMs`, oldest first, and the checkpoint after them. */
export function takeOccurrences(
  cron: Pick<Cron, 'next'>,
  { body, catchUpMs }: Pick<StoredSchedule, 'body' | 'catchUpMs'>,
  before: ScheduleCheckpoint,
  nowMs: number,
): { readonly occurrences: readonly number[]; readonly checkpoint: ScheduleCheckpoint } {
  let { nextAtMs, skipped } = before;
  if (nextAtMs < nowMs - catchUpMs) {
    skipped = { fromMs: nextAtMs, untilMs: nowMs - catchUpMs - 1 };
    nextAtMs = cron.next(skipped.untilMs);
  }
  // A UTF-16 code unit has at most three bytes.
  const countMax = Math.min(MESSAGES_MAX, Math.floor(MESSAGE_BYTES_MAX / (3 * body.length)));
  const occurrences: number[] = [];
  for (; nextAtMs <= nowMs && occurrences.length < countMax; nextAtMs = cron.next(nextAtMs))
    occurrences.push(nextAtMs);
  return { occurrences, checkpoint: { nextAtMs, lastAtMs: occurrences.at(-1) ?? before.lastAtMs, skipped } };
}
