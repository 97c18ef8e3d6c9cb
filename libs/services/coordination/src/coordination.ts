/**
 * The requests for leases, locks, elections, queues and rate limits (ADR 0107). `Coordinator` executes them with transactions, in a
 * client that is connected to the nodes and in gateways. Over HTTP they are these routes, with members in snake case:
 *
 * ```
 * POST /v1/leases                      GET, DELETE /v1/leases/{id}          POST /v1/leases/{id}:renew
 * POST /v1/keyspaces/{keyspace}/locks/{name}:acquire, :renew, :release      GET …/locks/{name}
 * POST /v1/keyspaces/{keyspace}/elections/{name}:campaign, :renew, :resign  GET …/elections/{name}?known=&wait_ms=
 * POST /v1/keyspaces/{keyspace}/queues/{name}:enqueue, :receive, :extend, :acknowledge, :retry, :redrive, :discard
 * GET  /v1/keyspaces/{keyspace}/queues/{name}                               GET …/queues/{name}:messages
 * POST /v1/keyspaces/{keyspace}/queues/{name}:cancel, :reschedule, :replace, :purge          DELETE …/queues/{name}
 * GET  /v1/keyspaces/{keyspace}/queues
 * PUT, GET, DELETE /v1/keyspaces/{keyspace}/schedules/{name}                GET /v1/keyspaces/{keyspace}/schedules
 * PUT, GET, DELETE /v1/keyspaces/{keyspace}/feeds/{name}                    GET /v1/keyspaces/{keyspace}/feeds
 * POST /v1/keyspaces/{keyspace}/rate-limits/{name}:take                      GET, DELETE …/rate-limits/{name}
 * ```
 */
import type { Owner } from '@holdfast/catalog';
import type {
  CallOptions,
  Delivery,
  Fence,
  Idempotency,
  LockName,
  Named,
  NewMessage,
  Operation,
} from '@holdfast/transport';
import type {
  AcquireLockBody,
  AcquireLockResult,
  CancelMessageBody,
  CancelMessageResult,
  EnqueueMessagesResult,
  GetLeaseResult,
  GetLockQuery,
  GetLockResult,
  GetQueueResult,
  GrantLeaseResult,
  ListMessagesQuery,
  ListMessagesResult,
  ListQueuesQuery,
  PurgeQueueResult,
  ReceiveMessagesBody,
  ReceiveMessagesResult,
  RedriveMessagesBody,
  ReleaseLockBody,
  ReplaceMessageResult,
  RetryMessageBody,
  TakeRateLimitBody,
  TakeRateLimitResult,
} from '@holdfast/transport/api';
import type { FeedInfo, FeedPage, FeedRequest, FeedRestart } from './feeds/feed-types.ts';
import type { MESSAGE_STATES } from './limits.ts';
import type { NamesPage } from './list-names.ts';
import type { ScheduleDefinition, ScheduleInfo, SchedulePage } from './schedules/schedule-types.ts';

/** The options of every request. A request that waits can last for its `waitMs` and one `deadlineMs`. */
export interface RequestOptions
  extends CallOptions, Pick<Operation, 'tenant' | 'meter' | 'leaseTenant' | 'repeatedSince'> {
  /** For gateways: whether the caller may read all keys with this prefix, in the keyspace of the queue. Default: it may. */
  readonly mayReadPrefix?: ((prefix: string) => boolean) | undefined;
  /** For gateways: charges the deliveries of the caller. Default: they are free. */
  readonly deliveryMeter?: DeliveryMeter | undefined;
  /** Set by a gateway: `runSchedule` fails unless the schedule still has this queue, for which the rights were checked. */
  readonly permittedQueue?: string | undefined;
  /** For gateways: who gets the schedule or the feed that the request puts. */
  readonly owner?: Owner | undefined;
  /** For gateways: the version that the schedule or the feed must have before. See `checkVersion`. */
  readonly ifVersion?: number | undefined;
  /** For gateways: the id of the caller, which a request for a lock records. */
  readonly principal?: string | undefined;
}

/** Charges a receive for its messages, and for their acknowledgements in advance. */
export interface DeliveryMeter {
  /** Called before a message is claimed. If it returns false, the receive gets no further one. It must accept the first. */
  payForMessage(isFirst: boolean): boolean;
  /** Called when an acknowledgement or a retry has ended deliveries, but not for its repetitions. */
  refundDeliveries(deliveries: number): void;
}

/** The options for the requests that are one transaction, which can be repeated under an idempotency key. */
export interface WriteOptions extends RequestOptions, Idempotency {}

/** A lease that has been granted or renewed. */
export interface LeaseGrant extends GrantLeaseResult {}

/** A lease, with everything that ends together with it. */
export interface LeaseInfo extends Omit<GetLeaseResult, 'keys'> {
  readonly keys: readonly { readonly keyspace: string; readonly key: Uint8Array }[];
}

/** The options for ending a lease before it expires. */
export interface RevokeOptions extends RequestOptions {
  /** Called for each attached key, and for the name of each lock as UTF-8. It throws to refuse the revocation. */
  readonly permit?: ((keyspace: string, key: Uint8Array) => void) | undefined;
}

/** Holders of a `shared` lock exclude only other modes. A `counting` lock has at most `permits` holders. */
export type LockMode = NonNullable<AcquireRequest['mode']>;

/** A request for a lock, or a candidacy in an election. */
export interface AcquireRequest extends LockName, AcquireLockBody {}

/** The proof that a request holds its lock. */
export interface LockGrant extends AcquireLockResult {}

/** Names the request to end, by exactly one of `token` and `requestId`. */
export interface ReleaseRequest extends LockName, ReleaseLockBody {}

/** A request for the state of a lock, which can wait for a change of its holder. */
export interface InspectLockRequest extends LockName, GetLockQuery {}

/** The holders and waiters of a lock at one revision. */
export interface LockState extends GetLockResult {}

/** The result of enqueuing one message. */
export interface Enqueued extends Readonly<EnqueueMessagesResult['messages'][number]> {}

/** A request for the next ready messages of a queue. */
export interface ReceiveRequest extends Named, ReceiveMessagesBody {}

/** What receivers and listings show of a message. */
export interface MessageInfo extends Omit<ListedMessage, 'dueAtMs'> {}

/** One delivery of a message. */
export interface ReceivedMessage extends Readonly<ReceiveMessagesResult['messages'][number]> {}

/** Returns a delivered message to its queue after a failure. */
export interface RetryRequest extends Named, RetryMessageBody {}

/** Selects dead letters: those with `ids`, or else the first `limit`. */
export interface DeadLetterSelection extends Named, RedriveMessagesBody {}

/** The numbers of messages in each state, at one revision. */
export interface QueueStats extends GetQueueResult {}

/** See {@link QueueStats}. */
export type MessageState = (typeof MESSAGE_STATES)[number];

/** A request for one page of the messages in one state. */
export interface ListMessagesRequest extends Named, ListMessagesQuery {}

/** A message in a listing, which has no receipt. */
export interface ListedMessage extends Readonly<MessagePage['messages'][number]> {}

/** One page of the messages of a queue. */
export interface MessagePage extends ListMessagesResult {}

/** A request for one page of the queues, schedules or feeds of a keyspace. */
export interface ListQueuesRequest extends Pick<Named, 'keyspace'>, ListQueuesQuery {}

/** Identifies a message by its queue and its id. */
export interface MessageReference extends Named, CancelMessageBody {}

/** The result of cancelling or rescheduling a message. */
export interface MessageChange extends CancelMessageResult {}

/** The result of replacing a message by its deduplication id. */
export interface Replaced extends ReplaceMessageResult {}

/** A request to remove all messages of a queue. */
export interface PurgeRequest extends Named {
  /** Also forgets the queue and its deduplication ids. */
  readonly deletesQueue?: boolean | undefined;
}

/** The progress of one request to purge a queue. */
export interface Purged extends PurgeQueueResult {}

/** A request for units of a rate limit. Each request carries the rate, so a limit needs no creation. */
export interface RateLimitRequest extends Named, TakeRateLimitBody {}

/** The decision of a rate limit, and its state afterwards. */
export interface RateLimitResult extends TakeRateLimitResult {}

/**
 * The operations on leases, locks, queues, feeds, schedules and rate limits. Every method fails with `HF_BAD_REQUEST` for
 * values beyond the limits in `limits.ts`, before anything is changed. Those with a keyspace fail with `HF_KEYSPACE_NOT_FOUND`,
 * or with `HF_UNSUPPORTED` if it is leaderless.
 */
export interface Coordination {
  /** Creates a lease. @param ttlMs LEASE_TTL_MS_MIN to LEASE_TTL_MS_MAX. The lease belongs to `options.leaseTenant`. */
  grantLease(ttlMs: number, options?: WriteOptions): Promise<LeaseGrant>;
  /** Restarts the time to live of a lease. @throws HoldfastError `HF_LEASE_NOT_FOUND` */
  renewLease(id: number, options?: RequestOptions): Promise<LeaseGrant>;
  /** Lists the keys and locks of a lease. @throws HoldfastError `HF_LEASE_NOT_FOUND` */
  inspectLease(id: number, options?: RequestOptions): Promise<LeaseInfo>;
  /** Deletes its keys and releases its locks, at the returned revision. @throws HoldfastError `HF_LEASE_NOT_FOUND` */
  revokeLease(id: number, options?: RevokeOptions): Promise<{ readonly revision: number }>;

  /**
   * Acquires a lock. Requests are granted in the order of their arrival.
   *
   * @throws HoldfastError `HF_LOCK_BUSY` at the end of the wait; `HF_LEASE_NOT_FOUND`; `HF_LOCK_NOT_HELD` when the request has
   * been released or its own lease has ended; `HF_QUOTA_EXCEEDED` when the lock has LOCK_REQUESTS_MAX requests
   */
  acquire(request: AcquireRequest, options?: RequestOptions): Promise<LockGrant>;
  /** Renews the lease of a grant. @throws HoldfastError `HF_LOCK_NOT_HELD` */
  renewLock(fence: Fence, options?: RequestOptions): Promise<LockGrant & { readonly validForMs: number }>;
  /**
   * Releases a lock, or withdraws a waiting request. `released` is false if the request had already ended. An idempotency key
   * is only possible with a token.
   */
  release(request: ReleaseRequest, options?: WriteOptions): Promise<{ readonly released: boolean }>;
  inspectLock(request: InspectLockRequest, options?: RequestOptions): Promise<LockState>;

  /** Adds 1 to 100 messages atomically. A message with a deduplication id must be the only one. */
  enqueue(
    queue: Named,
    messages: readonly NewMessage[],
    options?: WriteOptions,
  ): Promise<readonly Enqueued[]>;
  /** Delivers ready messages. Returns no messages if none became ready during the wait. */
  receive(request: ReceiveRequest, options?: RequestOptions): Promise<readonly ReceivedMessage[]>;
  /** Sets the visibility timeout anew, counted from now. @throws HoldfastError `HF_RECEIPT_STALE` */
  extend(delivery: Delivery, visibilityMs: number, options?: RequestOptions): Promise<void>;
  /** Removes the message. @throws HoldfastError `HF_RECEIPT_STALE` */
  acknowledge(delivery: Delivery, options?: WriteOptions): Promise<void>;
  /** Returns the message to the queue, or makes it a dead letter after its last attempt. @throws HoldfastError `HF_RECEIPT_STALE` */
  retry(request: RetryRequest, options?: RequestOptions): Promise<{ readonly isDead: boolean }>;
  /** Returns dead letters to the queue with their ids and all their attempts. Large ones are moved in smaller numbers. */
  redrive(
    selection: DeadLetterSelection,
    options?: RequestOptions,
  ): Promise<{ readonly ids: readonly string[] }>;
  /** Deletes dead letters, which it selects like {@link redrive}. */
  discard(
    selection: DeadLetterSelection,
    options?: RequestOptions,
  ): Promise<{ readonly ids: readonly string[] }>;
  /** Counts the messages of a queue. It ends visibility timeouts that have passed, like a receive. */
  queueStats(queue: Named, options?: RequestOptions): Promise<QueueStats>;
  /** The messages in one state, without receiving them. Ready and delayed ones are in the order of delivery. Pages are no snapshot. */
  listMessages(request: ListMessagesRequest, options?: RequestOptions): Promise<MessagePage>;
  /** The queues that have been used, and not deleted since. */
  listQueues(request: ListQueuesRequest, options?: RequestOptions): Promise<NamesPage>;
  /**
   * Creates a feed, which has every change that begins after this has returned. For a feed that exists, it changes only the limits.
   *
   * @throws HoldfastError `HF_CONFLICT` if the feed has another queue, prefix, condition or beginning; `HF_QUOTA_EXCEEDED` if the
   *   keyspace or the cluster has too many; `HF_QUERY_INVALID`
   */
  putFeed(request: FeedRequest, options?: RequestOptions): Promise<FeedInfo>;
  /** Starts a failed feed again at the present. @throws HoldfastError `HF_FEED_NOT_FOUND`; `HF_CONFLICT` if it has not failed */
  restartFeed(request: FeedRestart, options?: RequestOptions): Promise<FeedInfo>;
  /** The state of a feed; undefined if there is none. */
  getFeed(feed: Named, options?: RequestOptions): Promise<FeedInfo | undefined>;
  /** Deletes a feed. Its messages stay in their queue. `deleted` is false if there was none. */
  deleteFeed(feed: Named, options?: RequestOptions): Promise<{ readonly deleted: boolean }>;
  listFeeds(request: ListQueuesRequest, options?: RequestOptions): Promise<FeedPage>;
  /** Removes a message that is neither in flight nor dead. */
  cancelMessage(message: MessageReference, options?: RequestOptions): Promise<MessageChange>;
  /** Makes a waiting message due in `delayMs` milliseconds. It keeps its id, and its place in its group. */
  reschedule(message: MessageReference, delayMs: number, options?: RequestOptions): Promise<MessageChange>;
  /** Adds a message, and atomically cancels the last one with its deduplication id if that is still waiting. */
  replaceMessage(queue: Named, message: NewMessage, options?: RequestOptions): Promise<Replaced>;
  /** Removes messages in all states, in batches. Those that are enqueued meanwhile can be removed too. */
  purge(request: PurgeRequest, options?: RequestOptions): Promise<Purged>;

  /**
   * Creates or replaces a schedule. The same definition again changes nothing.
   *
   * @throws HoldfastError `HF_QUOTA_EXCEEDED` if the keyspace or the cluster has too many
   */
  putSchedule(request: Named & ScheduleDefinition, options?: RequestOptions): Promise<ScheduleInfo>;
  /** The state of a schedule; undefined if there is none. */
  getSchedule(schedule: Named, options?: RequestOptions): Promise<ScheduleInfo | undefined>;
  /** Deletes a schedule. Its messages stay in their queue. `deleted` is false if there was none. */
  deleteSchedule(schedule: Named, options?: RequestOptions): Promise<{ readonly deleted: boolean }>;
  /**
   * Skips its occurrences until it is resumed, even if it is put again.
   *
   * @throws HoldfastError `HF_SCHEDULE_NOT_FOUND`
   */
  pauseSchedule(schedule: Named, options?: RequestOptions): Promise<ScheduleInfo>;
  /**
   * Continues with the next occurrence in the future.
   *
   * @throws HoldfastError `HF_SCHEDULE_NOT_FOUND`
   */
  resumeSchedule(schedule: Named, options?: RequestOptions): Promise<ScheduleInfo>;
  /**
   * Enqueues one additional message now, even during a pause, and returns its id.
   *
   * @throws HoldfastError `HF_SCHEDULE_NOT_FOUND`; `HF_CONFLICT` if `overlap` is `skip` and the last message is unfinished
   */
  runSchedule(schedule: Named, options?: RequestOptions): Promise<{ readonly id: string }>;
  listSchedules(request: ListQueuesRequest, options?: RequestOptions): Promise<SchedulePage>;

  /** Takes units of a rate limit. A denied request takes nothing. */
  take(request: RateLimitRequest, options?: WriteOptions): Promise<RateLimitResult>;
  /** Whether this request would be allowed, without taking anything. */
  inspectRateLimit(request: RateLimitRequest, options?: RequestOptions): Promise<RateLimitResult>;
  /** Replenishes all units of the name, at each of its rates. */
  resetRateLimit(name: Named, options?: RequestOptions): Promise<void>;
}
