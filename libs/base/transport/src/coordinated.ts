import type { KeyspaceId } from '@holdfast/io';
import type { EnqueueMessagesBody } from './generated/api.ts';

/** A lock, an election, a queue or a rate limit. Each of the four has names of its own, which are not keys of the keyspace. */
export interface Named {
  /** A strong keyspace: its name, or its id if known. */
  readonly keyspace: string | KeyspaceId;
  /** 1 to 255 bytes of UTF-8 without control characters. */
  readonly name: string;
}

export interface LockName extends Named {
  /** The name is that of an election, which is an exclusive lock whose holder publishes a value. */
  readonly isElection?: boolean | undefined;
}

/** The condition that the grant with this fencing token still holds its lock. */
export interface Fence extends LockName {
  readonly token: number;
}

export interface NewMessage extends Readonly<EnqueueMessagesBody['messages'][number]> {}

/** One delivery of a message. */
export interface Delivery extends Named {
  readonly receipt: string;
}

/** A message that a transaction cancels or reschedules. It must be waiting: ready, delayed or blocked. */
export interface MessageStep extends Named {
  readonly id: string;
  /** Skips the step if the message is not waiting. By default the transaction fails with `HF_MESSAGE_NOT_WAITING`. */
  readonly ifWaiting?: boolean | undefined;
}

/**
 * What a transaction does with locks and queues. If a part of it is refused, the transaction fails with an error and neither of its
 * branches is applied. Therefore its `failure` branch must not write, which also holds for a transaction with a lease.
 */
export interface CoordinatedSteps {
  /** Otherwise `HF_LOCK_NOT_HELD`. */
  readonly fences?: readonly Fence[] | undefined;
  /**
   * Added when all checks hold; at most 100. The id of message `i` is `<revision of the transaction>-<i>`. A duplicate is
   * `HF_DUPLICATE_MESSAGE`.
   */
  readonly enqueue?: readonly (Named & NewMessage)[] | undefined;
  /** Removed when all checks hold; at most 100. Otherwise `HF_RECEIPT_STALE`. */
  readonly acknowledge?: readonly Delivery[] | undefined;
  /** Removed when all checks hold; at most 100 together with `reschedule`. */
  readonly cancel?: readonly MessageStep[] | undefined;
  /** Due `delayMs` milliseconds after they were read, when all checks hold. */
  readonly reschedule?: readonly (MessageStep & { readonly delayMs: number })[] | undefined;
}

/** The steps that change queues. */
export function listQueueSteps(steps: CoordinatedSteps): readonly Named[] {
  const { enqueue, acknowledge, cancel, reschedule } = steps;
  if ((enqueue ?? acknowledge ?? cancel ?? reschedule) === undefined) return NO_STEPS;
  return [...(enqueue ?? []), ...(acknowledge ?? []), ...(cancel ?? []), ...(reschedule ?? [])];
}

const NO_STEPS: readonly Named[] = [];
