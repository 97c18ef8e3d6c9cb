import type { MessageInfo, ReceivedMessage, RetryRequest } from '@holdfast/coordination';
import { assert } from '@holdfast/io';
import type { CallOptions, Delivery } from '@holdfast/transport';
import { badRequest } from '@holdfast/wire';
import { MESSAGE } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import type { Codec } from '../codec.ts';
import { defineDecoded } from './json-text.ts';
import type { Session } from './session.ts';

/** A message with its decoded body. If the codec cannot decode it, reading `body` throws. */
export interface StoredMessage<T> extends Omit<MessageInfo, 'body'> {
  readonly body: T;
}

export type RetryOptions = CallOptions & Omit<RetryRequest, keyof Delivery | 'keepsAttempt'>;

/** What a worker must know about a delivery that its handler can change. */
export interface DeliveryState {
  /** The end of its first visibility timeout, by the monotonic clock. */
  readonly endsAtMs: number;
  /** The worker has nothing more to do for it. */
  isSettled: boolean;
  /** `retry` has been called. Whatever its outcome, the message must not be acknowledged automatically. */
  isRejected: boolean;
  /** A worker extends it, and relies on nobody else changing its timeout. */
  hasWorker: boolean;
  /** See `ReceivedMessage.runsAlone`. */
  readonly runsAlone: boolean;
}

const STATES = new WeakMap<Delivery, DeliveryState>();

export function getDeliveryState(message: Message<unknown>): DeliveryState {
  const state = STATES.get(message);
  assert(state !== undefined, 'every message has a state');
  return state;
}

/** It has no effect on a delivery that is not a {@link Message}. */
export function markSettled(delivery: Delivery): void {
  const state = STATES.get(delivery);
  if (state !== undefined) state.isSettled = true;
}

/**
 * One delivery of a message. Its methods fail with `HF_RECEIPT_STALE` once the message has been acknowledged or returned to the
 * queue. To acknowledge it together with its effects, pass it to `acknowledge` of a transaction.
 */
export class Message<T> implements StoredMessage<T>, Delivery {
  static {
    checkMethods<Message<unknown>>(this.prototype, MESSAGE);
  }

  /** Those of its queue. */
  readonly keyspace: string;
  readonly name: string;
  readonly id: string;
  declare readonly body: T;
  readonly priority: number;
  readonly group: string | undefined;
  readonly attempts: number;
  readonly maxAttempts: number;
  readonly enqueuedAtMs: number;
  readonly error: string | undefined;
  readonly schedule: string | undefined;
  readonly scheduledAtMs: number | undefined;
  readonly receipt: string;
  readonly #session: Session;

  /** @internal */
  constructor(
    session: Session,
    queue: { readonly keyspace: string; readonly name: string },
    received: ReceivedMessage,
    sentMs: number,
    codec: Codec<T>,
  ) {
    this.keyspace = queue.keyspace;
    this.name = queue.name;
    this.id = received.id;
    this.priority = received.priority;
    this.group = received.group;
    this.attempts = received.attempts;
    this.maxAttempts = received.maxAttempts;
    this.enqueuedAtMs = received.enqueuedAtMs;
    this.error = received.error;
    this.schedule = received.schedule;
    this.scheduledAtMs = received.scheduledAtMs;
    this.receipt = received.receipt;
    this.#session = session;
    STATES.set(this, {
      endsAtMs: sentMs + received.validForMs,
      isSettled: false,
      isRejected: false,
      hasWorker: false,
      runsAlone: received.runsAlone === true,
    });
    defineDecoded(this, 'body', codec, received.body);
  }

  /** Removes the message from its queue. */
  async acknowledge(options: CallOptions = {}): Promise<void> {
    await this.#session.coordination.acknowledge(this.#delivery, options);
    markSettled(this);
  }

  /**
   * Sets its visibility timeout anew: it is not delivered again for so many milliseconds from now.
   *
   * @throws HoldfastError `HF_BAD_REQUEST` for the message of a worker, whose next extension would undo this one
   */
  async extend(visibilityMs: number, options: CallOptions = {}): Promise<void> {
    if (getDeliveryState(this).hasWorker)
      throw badRequest('the worker extends this message by itself: pass visibilityMs to work()');
    await this.#session.coordination.extend(this.#delivery, visibilityMs, options);
  }

  /** Returns it to the queue after its back-off. After its last attempt, or with `dead`, it becomes a dead letter. */
  async retry({ deadlineMs, signal, ...failure }: RetryOptions = {}): Promise<{
    readonly isDead: boolean;
  }> {
    getDeliveryState(this).isRejected = true;
    const result = await this.#session.coordination.retry(
      { ...this.#delivery, ...failure },
      { deadlineMs, signal },
    );
    markSettled(this);
    return result;
  }

  /** Returns it to the queue for `delayMs` milliseconds. Unlike {@link retry}, this does not use an attempt. */
  async defer(delayMs: number, options: CallOptions = {}): Promise<void> {
    getDeliveryState(this).isRejected = true;
    await this.#session.coordination.retry({ ...this.#delivery, delayMs, keepsAttempt: true }, options);
    markSettled(this);
  }

  get #delivery(): Delivery {
    return { keyspace: this.keyspace, name: this.name, receipt: this.receipt };
  }
}
