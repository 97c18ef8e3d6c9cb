import { assert } from '@holdfast/io';
import type { NewMessage } from '@holdfast/transport';
import { badRequest, HoldfastError, VALUE_BYTES_MAX, wallMsOfRevision } from '@holdfast/wire';
import { MESSAGE_BYTES_MAX } from '../limits.ts';
import type { Draft } from '../rows/draft.ts';
import { hashName, type Place } from '../rows/keys.ts';
import { refuseFeedQueue } from './feed-claim.ts';
import {
  hasAttemptsLeft,
  type Message,
  type Origin,
  type Receipt,
  receiptStale,
  type UncommittedMessage,
} from './message.ts';
import type { Counter, InboxEntry, Parked, QueueKeys } from './queue-keys.ts';
import { listOverflowRows, readOverflowBytes } from './overflow.ts';

/** The default time for which a deduplication id is remembered, in milliseconds. */
export const DEDUPLICATION_MS_DEFAULT: number = 5 * 60 * 1000;
/** A receive rewrites the rest of the row that it takes a message from. This limits the bodies of that row, in characters. */
export const SEGMENT_CHARS_MAX = 16 * 1024;

/**
 * The changes of one queue in one transaction. A message is in exactly one row at any time, and every transaction that moves it
 * checks that row.
 *
 * {@link enqueue} and {@link acknowledge} depend on their arguments alone. So they can be steps of a transaction of the
 * application, which needs no further round trip, and is the same request when it is repeated under an idempotency key.
 */
export class QueueWriter {
  readonly draft: Draft;
  readonly #keys: QueueKeys;
  readonly #counts = new Map<Counter, number>();
  readonly #enqueued = new Map<number, UncommittedMessage[]>();
  readonly #inbox: InboxEntry[] = [];
  /** Checks apply to the state before the transaction, so they would not notice a row that is named twice. */
  readonly #checked = new Set<string>();
  #bytes = 0;
  #isFinished = false;

  constructor(draft: Draft, keys: QueueKeys) {
    this.draft = draft;
    this.#keys = keys;
  }

  /** Whether the transaction leaves work in the inbox. */
  get usesInbox(): boolean {
    return this.#inbox.length > 0;
  }

  /** The number of steps and of entries of the inbox so far. */
  get steps(): number {
    return this.draft.success.length + this.#inbox.length;
  }

  /** @param bytes the size of the body, from `checkMessage` */
  enqueue(given: NewMessage, index: number, bytes: number, origin?: Origin): void {
    const {
      body,
      delayMs,
      priority,
      group,
      maxAttempts,
      backoffMs,
      deduplicationId,
      deduplicationMs = DEDUPLICATION_MS_DEFAULT,
    } = given;
    if (!this.#counts.has('enqueued')) refuseFeedQueue(this.draft, this.#keys);
    this.#bytes += bytes;
    if (this.#bytes > MESSAGE_BYTES_MAX) {
      const detail = `the messages that one request adds to a queue have at most ${MESSAGE_BYTES_MAX} bytes together`;
      throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
    }
    if (deduplicationId !== undefined) {
      const accepted = this.#keys.in('accepted', deduplicationId);
      this.#checkOnce(accepted.key, 'deduplication id');
      this.draft
        .check(accepted, false, () => new HoldfastError('HF_DUPLICATE_MESSAGE'))
        .put(accepted, index, deduplicationMs);
    }
    const message = { index, body, delayMs, priority, group, maxAttempts, backoffMs, origin };
    if (group !== undefined || (delayMs ?? 0) > 0) this.#block(message);
    else this.#enqueued.set(priority ?? 0, [...(this.#enqueued.get(priority ?? 0) ?? []), message]);
    this.#count('enqueued', 1);
  }

  /**
   * Adds an event of a change feed. Its producer has checked it, and limits the size of the transaction.
   *
   * @param wholeBody with `overflow`: the content of those rows
   */
  enqueueEvent(message: UncommittedMessage, wholeBody?: Uint8Array): void {
    this.#block(message);
    this.#count('enqueued', 1);
    if (message.overflow === undefined || wholeBody === undefined) return;
    for (const [i, row] of listOverflowRows(this.#keys, message.overflow).entries())
      this.draft.putBytes(row, wholeBody.subarray(i * VALUE_BYTES_MAX, (i + 1) * VALUE_BYTES_MAX));
    this.#count('overflowBytes', wholeBody.length);
  }

  /** Adds a message of a backup with its id, its attempts and its due time. The caller writes its overflow rows. */
  restore(message: Message, isDead = false): void {
    if (message.source === undefined && !this.draft.refusals.some(Boolean))
      refuseFeedQueue(this.draft, this.#keys);
    this.#count('enqueued', 1);
    this.#count('overflowBytes', readOverflowBytes(message.overflow));
    if (isDead) {
      this.draft.put(this.#keys.dead(message), message);
      this.#count('dead', 1);
      return;
    }
    // The inbox calculates the due time from the revision, and adds a millisecond to a delay.
    const { dueMs, revision } = message;
    const delayMs =
      dueMs === undefined ? message.delayMs : Math.max(0, dueMs - wallMsOfRevision(revision) - 1);
    this.#block({ ...message, delayMs, dueMs: undefined });
  }

  /** The timer of a delivery that was extended stays, and is dropped when it is due. */
  acknowledge({ text, dueMs, group, overflow }: Receipt, refusal = receiptStale): void {
    const delivery = this.#keys.in('parked', text);
    this.#checkOnce(delivery.key, 'receipt');
    this.draft.check(delivery, true, refusal);
    this.unpark(text, dueMs);
    this.#countFinished(overflow);
    if (group !== undefined) this.#inbox.push(group);
  }

  /** @param messages one message, or several of one transaction and priority that have no `dueMs`, in their order */
  makeReady(messages: readonly Message[]): void {
    assert(
      messages.length === 1 || messages.every(({ dueMs }) => dueMs === undefined),
      'a message with a due time has its own row',
    );
    let segment: Message[] = [];
    let chars = 0;
    for (const [i, message] of messages.entries()) {
      segment.push(message);
      chars += message.body.length;
      if (i + 1 < messages.length && chars + messages[i + 1].body.length <= SEGMENT_CHARS_MAX) continue;
      this.draft.put(this.#keys.ready(segment[0]), segment);
      if (message.dueMs !== undefined) this.#notePlace(message, this.#keys.ready(message));
      [segment, chars] = [[], 0];
    }
  }

  /** Call this for a message that has left its row among the ready ones or in its group, and is not put into another one there. */
  forgetPlace(message: Message): void {
    if (message.dueMs !== undefined) this.draft.delete(this.#keys.place(message));
  }

  /** Lets a message from the inbox wait for its group, or changes one that does. It must have a `dueMs`. */
  putMember(member: Place, message: Message): void {
    assert(message.dueMs !== undefined, 'a member of a group has a due time');
    this.draft.put(member, message);
    this.#notePlace(message, member);
  }

  /** Takes a message out of the count of those in the inbox and in groups. */
  unblock(): void {
    this.#count('blocked', -1);
  }

  /** Ends a message that has left its row. @param leadsGroup it was not waiting for its group */
  remove(message: Message, leadsGroup: boolean): void {
    this.forgetPlace(message);
    this.#countFinished(message.overflow);
    if (leadsGroup && message.group !== undefined) this.#inbox.push(hashName(message.group));
  }

  park(receipt: string, parked: Parked): void {
    this.draft
      .put(this.#keys.in('parked', receipt), parked)
      .put(this.#keys.timer(parked.dueMs, receipt), null);
    this.#count('inFlight', 1);
  }

  unpark(receipt: string, dueMs: number): void {
    this.draft.delete(this.#keys.in('parked', receipt)).delete(this.#keys.timer(dueMs, receipt));
    this.#count('inFlight', -1);
  }

  /** After a failed attempt: schedules the message again, or makes it a dead letter. Returns whether it is dead. */
  fail(message: Message, dueMs: number | undefined, nowMs: number): boolean {
    if (dueMs !== undefined && hasAttemptsLeft(message)) {
      this.makeReady([dueMs <= nowMs ? message : { ...message, dueMs }]);
      return false;
    }
    this.draft.put(this.#keys.dead(message), message);
    this.#count('dead', 1);
    if (message.group !== undefined && message.source === undefined)
      this.#inbox.push(hashName(message.group));
    return true;
  }

  redrive(message: Message): void {
    this.draft.delete(this.#keys.dead(message));
    this.#count('dead', -1);
    const fresh = { ...message, attempts: 0, timeouts: undefined, delayMs: undefined };
    // An event still leads its group. Any other message is due when it leaves the inbox.
    if (message.source === undefined) this.#block({ ...fresh, dueMs: undefined, isRedriven: true });
    else this.makeReady([fresh]);
  }

  discard(message: Message): void {
    this.draft.delete(this.#keys.dead(message));
    this.#count('dead', -1);
    this.#countFinished(message.overflow);
    if (message.group !== undefined && message.source !== undefined)
      this.#inbox.push(hashName(message.group));
  }

  /** Adds the rows that several changes share. Call it once, after the last change. */
  finish(): Draft {
    assert(!this.#isFinished, 'the counters of a queue change once in a transaction');
    this.#isFinished = true;
    const fields = this.#bytes > 0 ? { needsQuota: true } : {};
    for (const [priority, messages] of this.#enqueued)
      this.draft.append(this.#keys.readyAt(priority), messages, fields);
    if (this.usesInbox) this.draft.append(this.#keys.in('inbox'), this.#inbox, fields);
    for (const [name, delta] of this.#counts)
      if (delta !== 0) this.draft.increment(this.#keys.counter(name), delta);
    return this.draft;
  }

  #countFinished(overflow: string | undefined): void {
    this.#count('finished', 1);
    if (overflow === undefined) return;
    for (const row of listOverflowRows(this.#keys, overflow)) this.draft.delete(row);
    this.#count('overflowBytes', -readOverflowBytes(overflow));
  }

  #block(message: UncommittedMessage): void {
    this.#inbox.push(message);
    this.#count('blocked', 1);
  }

  #notePlace(id: Message, { key }: Place): void {
    this.draft.put(this.#keys.place(id), key.slice(this.#keys.prefix.length));
  }

  #count(name: Counter, delta: number): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + delta);
  }

  #checkOnce(key: string, what: string): void {
    if (this.#checked.has(key)) throw badRequest(`the request has the same ${what} twice`);
    this.#checked.add(key);
  }
}
