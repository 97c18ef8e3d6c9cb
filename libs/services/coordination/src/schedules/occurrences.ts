import { assert } from '@holdfast/io';
import { MESSAGE_BYTES_MAX, MESSAGES_MAX } from '../limits.ts';
import type { Cron } from './cron.ts';
import type { ScheduleInfo } from './schedule-types.ts';

/** The progress of a schedule, which is committed together with its messages. */
export interface ScheduleCheckpoint extends Pick<ScheduleInfo, 'nextAtMs' | 'lastAtMs' | 'skipped'> {
  readonly paused?: boolean | undefined;
  /**
   * The latest message of the schedule. The transaction that enqueues it does not know its own revision, which is then that of
   * the row with this checkpoint.
   */
  readonly lastMessage?:
    | { readonly queue: string; readonly index: number; readonly revision?: number }
    | undefined;
}

/** The definition of a schedule, as its row has it. */
export type StoredSchedule = Omit<
  ScheduleInfo,
  keyof ScheduleCheckpoint | 'name' | 'failure' | 'owner' | 'overlap'
> & {
  readonly overlap?: 'skip' | undefined;
};

/**
 * The occurrences that one transaction enqueues at the time `nowMs`, oldest first, and the checkpoint after them.
 *
 * @param isBlocked the last message of a schedule with `overlap: 'skip'` is unfinished
 */
export function takeOccurrences(
  cron: Pick<Cron, 'next'>,
  { body, catchUpMs, overlap }: Pick<StoredSchedule, 'body' | 'catchUpMs' | 'overlap'>,
  before: ScheduleCheckpoint,
  nowMs: number,
  isBlocked = false,
): { readonly occurrences: readonly number[]; readonly checkpoint: ScheduleCheckpoint } {
  if (isBlocked) return { occurrences: [], checkpoint: skipDue(cron, before, nowMs) };
  let { nextAtMs, skipped } = before;
  if (nextAtMs < nowMs - catchUpMs) {
    skipped = { fromMs: nextAtMs, untilMs: nowMs - catchUpMs - 1 };
    nextAtMs = cron.next(skipped.untilMs);
  }
  // A UTF-16 code unit has at most three bytes.
  const countMax =
    overlap === 'skip' ? 1 : Math.min(MESSAGES_MAX, Math.floor(MESSAGE_BYTES_MAX / (3 * body.length)));
  assert(countMax >= 1, 'the body of a schedule fits into a transaction');
  const occurrences: number[] = [];
  for (; nextAtMs <= nowMs && occurrences.length < countMax; nextAtMs = cron.next(nextAtMs))
    occurrences.push(nextAtMs);
  const after = { ...before, nextAtMs, lastAtMs: occurrences.at(-1) ?? before.lastAtMs, skipped };
  return { occurrences, checkpoint: overlap === 'skip' ? skipDue(cron, after, nowMs) : after };
}

/** The checkpoint after all occurrences up to `nowMs` have been skipped. */
export function skipDue(
  cron: Pick<Cron, 'next'>,
  before: ScheduleCheckpoint,
  nowMs: number,
): ScheduleCheckpoint {
  if (before.nextAtMs > nowMs) return before;
  return { ...before, nextAtMs: cron.next(nowMs), skipped: { fromMs: before.nextAtMs, untilMs: nowMs } };
}
