import type { ProducerRecord } from '../producers/producer-rows.ts';
import type { Batch } from '../producers/producer-run.ts';
import type { MessageId } from '../queues/message.ts';
import { QueueKeys } from '../queues/queue-keys.ts';
import { findMessage } from '../queues/removal.ts';
import type { Call } from '../rows/call.ts';
import type { ScheduleCheckpoint, StoredSchedule } from './occurrences.ts';

/** Both rows of a schedule. */
export type ScheduleRecord = ProducerRecord<StoredSchedule, ScheduleCheckpoint>;

/** The checkpoint in a form that can be stored again, because it does not depend on the revision of its row. */
export function readCheckpoint({
  checkpoint,
  progressRevision,
}: ScheduleRecord): ScheduleCheckpoint & { readonly lastMessage: MessageId | undefined } {
  const { lastMessage } = checkpoint;
  return { ...checkpoint, lastMessage: lastMessage && { revision: progressRevision, ...lastMessage } };
}

/** Whether `overlap` forbids a further message now. A dead letter counts as finished, or one failure would stop the schedule. */
export async function isBlocked(record: ScheduleRecord, companion: string, call: Call): Promise<boolean> {
  const { lastMessage } = readCheckpoint(record);
  if (record.definition.overlap !== 'skip' || lastMessage === undefined) return false;
  const found = await findMessage(new QueueKeys(companion, lastMessage.queue), lastMessage, call);
  return found !== undefined && found.state !== 'dead';
}

/** The message for one occurrence. @param scheduledAtMs in milliseconds since 1970 */
export function createMessage(
  { name, definition }: ScheduleRecord,
  scheduledAtMs: number,
): Batch['messages'][number] {
  const { body, priority, group, maxAttempts, backoffMs } = definition;
  return { body, priority, group, maxAttempts, backoffMs, origin: { schedule: name, scheduledAtMs } };
}
