import { backoffCeilingMs } from '@holdfast/io';
import type { NewMessage } from '@holdfast/transport';
import { badRequest, HoldfastError, wallMsOfRevision } from '@holdfast/wire';
import type { MessageInfo, RequestOptions } from '../coordination.ts';
import {
  ATTEMPTS_MAX,
  BACKOFF_MS_MAX,
  checkInteger,
  checkJson,
  checkName,
  DELAY_MS_MAX,
  MESSAGE_BYTES_MAX,
  PRIORITY_MAX,
} from '../limits.ts';
import { hashName } from '../rows/keys.ts';

const ATTEMPTS_DEFAULT = 10;
const BACKOFF_MS_DEFAULT = 1000;

/** The transaction that has enqueued a message, and its position among the messages of that transaction. */
export interface MessageId {
  readonly revision: number;
  readonly index: number;
}

/** What a producer tells the receivers of a message besides its body. */
export type Origin = Pick<MessageInfo, 'schedule' | 'scheduledAtMs'>;

/** A message as it is stored. Absent members have their defaults. */
export interface Message extends MessageId, Omit<NewMessage, 'deduplicationId' | 'deduplicationMs'> {
  readonly attempts?: number | undefined;
  readonly error?: string | undefined;
  /** When it becomes or became ready, in milliseconds since 1970. Undefined: at its revision. */
  readonly dueMs?: number | undefined;
  /** Only in the inbox: it was a dead letter, and is due when it leaves the inbox. */
  readonly isRedriven?: true | undefined;
  /** Its latest deliveries in a row that have ended by their visibility timeouts. */
  readonly timeouts?: number | undefined;
  readonly origin?: Origin | undefined;
  /**
   * For an event of a change feed: the prefix of the feed. Whoever sees the message needs the right to read these keys. As a dead
   * letter it keeps its place, so its group waits until it is redriven or discarded.
   */
  readonly source?: string | undefined;
  /** The id of the rows with its whole body: see `overflow.ts`. */
  readonly overflow?: string | undefined;
}

/** The transaction that enqueues a message does not know its own revision, which is that of the row. */
export type UncommittedMessage = Omit<Message, 'revision'> & Partial<Pick<Message, 'revision'>>;

/** The parts of a receipt. The row of the delivery has the whole receipt in its key, so none of them can be forged. */
export interface Receipt {
  readonly text: string;
  /** The end of the first visibility timeout, in milliseconds since 1970. */
  readonly dueMs: number;
  /** The hash of the group of the message. */
  readonly group: string | undefined;
  readonly overflow: string | undefined;
}

/** Returns the size of the body in bytes. @throws HoldfastError `HF_BAD_REQUEST`, `HF_VALUE_TOO_LARGE` */
export function checkMessage(message: NewMessage): number {
  const {
    body,
    delayMs = 0,
    priority = 0,
    maxAttempts = 1,
    backoffMs = 0,
    group,
    deduplicationId,
    deduplicationMs,
  } = message;
  checkInteger('the delay', delayMs, 0, DELAY_MS_MAX);
  checkInteger('the priority', priority, 0, PRIORITY_MAX);
  checkInteger('the number of attempts', maxAttempts, 1, ATTEMPTS_MAX);
  checkInteger('the back-off', backoffMs, 0, BACKOFF_MS_MAX);
  if (group !== undefined) checkName('the group', group);
  if (deduplicationId !== undefined) checkName('the deduplication id', deduplicationId);
  if (deduplicationMs !== undefined) {
    if (deduplicationId === undefined) throw badRequest('a deduplication window needs a deduplication id');
    checkInteger('the deduplication window', deduplicationMs, 1, DELAY_MS_MAX);
  }
  return checkJson('the body', body, MESSAGE_BYTES_MAX);
}

/** The public id of a message, such as `1234-0`. */
export function formatMessageId({ revision, index }: MessageId): string {
  return `${revision}-${index}`;
}

/** The inverse of {@link formatMessageId}. @throws HoldfastError `HF_BAD_REQUEST` */
export function parseMessageId(text: string): MessageId {
  const match = /^([1-9]\d{0,15})-(0|[1-9]\d{0,2})$/.exec(text);
  if (match === null || !Number.isSafeInteger(Number(match[1])))
    throw badRequest('this is not the id of a message');
  return { revision: Number(match[1]), index: Number(match[2]) };
}

/** The text of a {@link Receipt}. @param nonce sixteen random hexadecimal digits */
export function formatReceipt(message: Message, nonce: string, dueMs: number): string {
  const group = message.group === undefined ? '' : `.${hashName(message.group)}`;
  const overflow = message.overflow === undefined ? '' : `.${message.overflow}`;
  return `${formatMessageId(message)}.${nonce}.${dueMs}${group}${overflow}`;
}

/** The inverse of {@link formatReceipt}. @throws HoldfastError `HF_BAD_REQUEST` */
export function parseReceipt(text: string): Receipt {
  const match =
    /^\d{1,16}-\d{1,3}\.[\da-f]{16}\.(\d{1,14})(?:\.([\da-f]{32}))?(?:\.([\da-f]{16}[0-3][\da-f]{5}))?$/.exec(
      text,
    );
  if (match === null) throw badRequest('this is not the receipt of a message');
  return { text, dueMs: Number(match[1]), group: match[2], overflow: match[3] };
}

/** The error for a delivery that was acknowledged, or whose message has returned to the queue. */
export function receiptStale(): HoldfastError {
  return new HoldfastError('HF_RECEIPT_STALE');
}

/** Whether a message may be delivered again, instead of becoming a dead letter. */
export function hasAttemptsLeft({ attempts = 0, maxAttempts = ATTEMPTS_DEFAULT }: Message): boolean {
  return attempts < maxAttempts;
}

/**
 * Whether the next delivery must not share its worker with others. A message that crashes its worker lets all deliveries there time
 * out, and only when each runs alone do the healthy ones succeed.
 */
export function mustRunAlone(message: Message): boolean {
  const { timeouts = 0, attempts = 0 } = message;
  return timeouts > 1 || (timeouts === 1 && !hasAttemptsLeft({ ...message, attempts: attempts + 1 }));
}

/** The delay after the latest attempt has failed, in milliseconds. */
export function computeBackoffMs({ attempts = 1, backoffMs = BACKOFF_MS_DEFAULT }: Message): number {
  return backoffCeilingMs({ base: backoffMs, cap: BACKOFF_MS_MAX }, attempts - 1);
}

/** @throws HoldfastError `HF_FORBIDDEN` for an event of a change feed whose keys the caller may not read */
export function checkSource({ source }: Pick<Message, 'source'>, { mayReadPrefix }: RequestOptions): void {
  if (source === undefined || mayReadPrefix?.(source) !== false) return;
  const detail = 'the queue has events of a change feed, which need the right to read all keys of that feed';
  throw new HoldfastError('HF_FORBIDDEN', { detail });
}

/** The public form of a stored message. @throws HoldfastError as {@link checkSource} */
export function toMessageInfo(message: Message, options: RequestOptions): MessageInfo {
  checkSource(message, options);
  const { body, priority = 0, group, attempts = 0, maxAttempts = ATTEMPTS_DEFAULT, error } = message;
  return {
    id: formatMessageId(message),
    body,
    priority,
    group,
    attempts,
    maxAttempts,
    enqueuedAtMs: wallMsOfRevision(message.revision),
    error,
    ...message.origin,
  };
}
