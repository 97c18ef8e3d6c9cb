import type { KeyspaceId } from '@holdfast/io';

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

export interface NewMessage {
  /** JSON text. The bodies that one request adds to one queue have at most 256 KiB together. */
  readonly body: string;
  /** The message is not delivered before so many milliseconds after its commit. Default 0. */
  readonly delayMs?: number | undefined;
  /** 0 to 255. Messages with a higher priority are delivered first. Default 0. */
  readonly priority?: number | undefined;
  /** Messages of one group are delivered one at a time, in the order of their commits. A name like that of a queue. */
  readonly group?: string | undefined;
  /** The queue accepts one message with this id within `deduplicationMs`. A name like that of a queue. */
  readonly deduplicationId?: string | undefined;
  /** Default: five minutes. */
  readonly deduplicationMs?: number | undefined;
  /** After so many deliveries without an acknowledgement, the message becomes a dead letter. Default 10. */
  readonly maxAttempts?: number | undefined;
  /** The delay of the first retry in milliseconds. It doubles with each further one, up to an hour. Default 1,000. */
  readonly backoffMs?: number | undefined;
}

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
