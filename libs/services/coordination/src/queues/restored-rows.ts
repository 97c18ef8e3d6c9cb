/** Turns the rows of a queue in a backup into changes of another queue. */
import { parseValue } from '../rows/call.ts';
import type { Message } from './message.ts';
import {
  type Accepted,
  type InboxEntry,
  Lane,
  type Parked,
  type QueueKeys,
  toAcceptedId,
  toMessage,
} from './queue-keys.ts';
import type { QueueWriter } from './queue-writer.ts';

/** A row of a companion in a backup. */
export interface BackedUpRow {
  readonly key: string;
  readonly value: Uint8Array;
  readonly revision: number;
  /** The time until it expires, in milliseconds; undefined: never. */
  readonly ttlMs: number | undefined;
}

/**
 * The lanes that are restored, by stage. Bodies precede their messages, and the messages of a group keep their order: first the one
 * that leads it, then those that wait, then those in the inbox. The other lanes follow from these.
 */
const STAGES: readonly (readonly string[])[] = [
  [Lane.overflow, Lane.accepted],
  [Lane.dead, Lane.parked, Lane.ready],
  [Lane.groups],
  [Lane.inbox],
];
export const QUEUE_STAGES: number = STAGES.length;

/** The first format in which the row of a deduplication id can have the whole id of its message. Version 0.1.0 would misread it. */
export const RESTORED_DEDUPLICATION_FORMAT = 7;

/** For a row of any queue. */
export function isDeduplicationRow({ key }: BackedUpRow): boolean {
  return key[key.indexOf('\0') + 1] === Lane.accepted;
}

/** The stage in which a row is restored; -1: none. */
export function findQueueStage(keys: QueueKeys, { key }: BackedUpRow): number {
  const lane = key[keys.prefix.length];
  if (lane === Lane.groups && !key.includes('/', keys.prefix.length)) return -1;
  return STAGES.findIndex((lanes) => lanes.includes(lane));
}

/**
 * A message that was in flight is delivered again, and so is a dead event, for which its group waits.
 *
 * @param after only messages that were enqueued after this revision
 * @returns the number of messages
 */
export function restoreQueueRow(
  writer: QueueWriter,
  keys: QueueKeys,
  row: BackedUpRow,
  after: number,
): number {
  const restore = (message: Message, isDead = false): number => {
    if (message.revision <= after) return 0;
    writer.restore(message, isDead);
    return 1;
  };
  const place = { keyspace: keys.keyspace, key: row.key };
  switch (row.key[keys.prefix.length]) {
    case Lane.overflow:
      writer.draft.putBytes(place, row.value);
      return 0;
    case Lane.accepted:
      writer.draft.put(place, toAcceptedId({ ...row, value: parseValue<Accepted>(row.value) }), row.ttlMs);
      return 0;
    case Lane.dead: {
      const message = parseValue<Message>(row.value);
      return restore(message, message.source === undefined);
    }
    case Lane.parked:
      return restore(parseValue<Parked>(row.value).message);
    case Lane.groups:
      return restore(parseValue<Message>(row.value));
    default:
      return parseValue<readonly InboxEntry[]>(row.value).reduce(
        (sum, entry) => sum + (typeof entry === 'string' ? 0 : restore(toMessage(entry, row))),
        0,
      );
  }
}
