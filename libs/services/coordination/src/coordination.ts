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
import type { FeedInfo, FeedPage, FeedRequest, FeedRestart } from './feeds/feed-types.ts';
import type { MESSAGE_STATES } from './limits.ts';
import type { NamesPage } from './list-names.ts';
import type { ScheduleDefinition, ScheduleInfo, SchedulePage } from './schedules/schedule-types.ts';

/** A request that waits can last for its `waitMs` and one `deadlineMs`. */
export interface RequestOptions
  extends CallOptions, Pick<Operation, 'tenant' | 'meter' | 'leaseTenant' | 'repeatedSince'> {
  /** For gateways: whether the caller may read all keys with this prefix, in the keyspace of the queue. Default: it may. */
  readonly mayReadPrefix?: ((prefix: string) => boolean) | undefined;
  /** Set by a gateway: `runSchedule` fails unless the schedule still has this queue, for which the rights were checked. */
  readonly permittedQueue?: string | undefined;
  /** For gateways: who gets the schedule or the feed that the request puts. */
  readonly owner?: Owner | undefined;
}

/** For the requests that are one transaction, which can be repeated under an idempotency key. */
export interface WriteOptions extends RequestOptions, Idempotency {}

export interface LeaseGrant {
  readonly id: number;
  /** The lease lasts for at least so many milliseconds from the moment when the request was sent. */
  readonly ttlMs: number;
}

export interface LeaseInfo extends LeaseGrant {
  /** When it was granted or last renewed, in milliseconds since 1970. */
  readonly renewedAtMs: number;
  readonly keys: readonly { readonly keyspace: string; readonly key: Uint8Array }[];
  /** The locks and elections that it holds or waits for. */
  readonly locks: readonly (LockName & { readonly keyspace: string })[];
}

export interface RevokeOptions extends RequestOptions {
  /** Called for each attached key, and for the name of each lock as UTF-8. It throws to refuse the revocation. */
  readonly permit?: ((keyspace: string, key: Uint8Array) => void) | undefined;
}

/** Holders of a `shared` lock exclude only other modes. A `counting` lock has at most `permits` holders. */
export type LockMode = 'exclusive' | 'shared' | 'counting';

export interface AcquireRequest extends LockName {
  /** Default `exclusive`, which is the only mode of elections. */
  readonly mode?: LockMode | undefined;
  /** Required with the mode `counting`, and refused with the others. */
  readonly permits?: number | undefined;
  /** The request ends with this lease. Without one, it has a lease of its own, which is renewed while the request waits. */
  readonly lease?: number | undefined;
  /** Of its own lease, in milliseconds; not with `lease`. Default 10,000. */
  readonly ttlMs?: number | undefined;
  /** Longest wait in milliseconds, at most WAIT_MS_MAX. Default 0. */
  readonly waitMs?: number | undefined;
  /**
   * Unique for each acquisition, like a UUID: 1 to 64 letters, digits, `-` and `_`. A repetition with the same id continues the
   * first request. A request with an id and `waitMs` keeps its place when the wait ends or is cancelled, until it is released by its
   * id or its lease ends.
   */
  readonly requestId?: string | undefined;
  /** JSON text of at most 4 KiB that describes the holder to others. */
  readonly value?: string | undefined;
}

export interface LockGrant {
  /** The fencing token. It is greater than those of all earlier grants of this lock. */
  readonly token: number;
  /**
   * Nobody else gets the lock for at least so many milliseconds from the moment when the request was sent, unless it is released.
   * Undefined after an acquisition with `lease`, whose holder knows how long that lasts.
   */
  readonly validForMs: number | undefined;
}

/** Exactly one of `token` and `requestId`. */
export interface ReleaseRequest extends LockName {
  readonly token?: number | undefined;
  /** Also ends a request that waits, or that has not arrived yet. */
  readonly requestId?: string | undefined;
}

export interface InspectLockRequest extends LockName {
  /** Waits while this is the token of the first holder; 0: while there is none. Required with `waitMs`. */
  readonly known?: number | undefined;
  /** Longest wait in milliseconds, at most WAIT_MS_MAX. The state is returned after it, even if it has not changed. */
  readonly waitMs?: number | undefined;
}

export interface LockState {
  /** In the order of their tokens. */
  readonly holders: readonly {
    readonly token: number;
    readonly mode: LockMode;
    readonly value: string | undefined;
  }[];
  /** The number of requests that wait. */
  readonly waiting: number;
}

export interface Enqueued {
  /** For a duplicate: the id of the first message. */
  readonly id: string;
  /** The queue has already accepted a message with this deduplication id, and nothing was added. */
  readonly isDuplicate: boolean;
}

export interface ReceiveRequest extends Named {
  /** 1 to 100. Default 1. */
  readonly maxMessages?: number | undefined;
  /** Longest wait for the first message in milliseconds, at most WAIT_MS_MAX. Default 0. */
  readonly waitMs?: number | undefined;
  /** The messages are not delivered again for so many milliseconds. Default 30,000. */
  readonly visibilityMs?: number | undefined;
}

export interface MessageInfo {
  readonly id: string;
  /** JSON text, exactly as it was enqueued. */
  readonly body: string;
  readonly priority: number;
  readonly group: string | undefined;
  /** Its deliveries so far, including this one. */
  readonly attempts: number;
  readonly maxAttempts: number;
  /** Milliseconds since 1970. */
  readonly enqueuedAtMs: number;
  /** Why the last failed attempt has failed. */
  readonly error: string | undefined;
  /** The name of the schedule that has enqueued it. */
  readonly schedule?: string | undefined;
  /** With `schedule`: the time of its occurrence, in milliseconds since 1970. */
  readonly scheduledAtMs?: number | undefined;
}

export interface ReceivedMessage extends MessageInfo {
  /** Names this delivery. It becomes stale when the message is acknowledged or returned to the queue. */
  readonly receipt: string;
  /** It is not delivered again for at least so many milliseconds from the moment when the request was sent. */
  readonly validForMs: number;
  /** Its earlier deliveries have timed out, so it may crash its worker. That should process no other message at the same time. */
  readonly runsAlone?: boolean | undefined;
}

export interface RetryRequest extends Delivery {
  /** Milliseconds until the next delivery. Default: the back-off of the message. */
  readonly delayMs?: number | undefined;
  /** Makes it a dead letter even if it has attempts left; not with `delayMs`. */
  readonly dead?: boolean | undefined;
  /** This delivery does not count as an attempt; not with `dead`. */
  readonly keepsAttempt?: boolean | undefined;
  /** Stored with the message. Only its first 1,000 characters are kept. */
  readonly error?: string | undefined;
}

/** Selects dead letters: those with `ids`, or else the first `limit`. */
export interface DeadLetterSelection extends Named {
  /** 1 to 100. Unknown ids are skipped. */
  readonly ids?: readonly string[] | undefined;
  /** 1 to 100; not with `ids`. Default 100. */
  readonly limit?: number | undefined;
}

export interface QueueStats {
  /** The sum of `ready`, `delayed` and `blocked`. */
  readonly waiting: number;
  /** Messages that a receiver would get now. */
  readonly ready: number;
  /** Messages whose delay or back-off has not passed. */
  readonly delayed: number;
  /** Messages behind another one of their group. For a moment after its enqueue, a message with a delay or a group counts here too. */
  readonly blocked: number;
  /** Messages that were delivered, and neither acknowledged nor returned to the queue yet. */
  readonly inFlight: number;
  readonly dead: number;
  /** Milliseconds since the oldest ready message became due; undefined if none is ready. */
  readonly oldestAgeMs: number | undefined;
}

/** See {@link QueueStats}. */
export type MessageState = (typeof MESSAGE_STATES)[number];

export interface ListMessagesRequest extends Named {
  readonly state: MessageState;
  /** Of the previous page. */
  readonly cursor?: string | undefined;
  /** 1 to 100. Default 100. */
  readonly limit?: number | undefined;
}

export interface ListedMessage extends MessageInfo {
  /** When it becomes or became due, or when its visibility timeout ends, in milliseconds since 1970. Undefined: it was ready from its enqueue on. */
  readonly dueAtMs: number | undefined;
}

export interface MessagePage {
  readonly messages: readonly ListedMessage[];
  /** Undefined after the last page. A page with a cursor can be short or empty. */
  readonly cursor: string | undefined;
}

export interface ListQueuesRequest extends Pick<Named, 'keyspace'> {
  readonly prefix?: string | undefined;
  /** `next` of the previous page. */
  readonly after?: string | undefined;
  /** 1 to 100. Default 100. */
  readonly limit?: number | undefined;
}

export interface MessageReference extends Named {
  readonly id: string;
}

export interface MessageChange {
  /** False unless the message was ready, delayed or blocked. */
  readonly isChanged: boolean;
  /** Its state before the request; undefined if the queue did not have it. */
  readonly state: MessageState | undefined;
}

export interface Replaced {
  /** Of the new message. */
  readonly id: string;
  /** Undefined if no message with this deduplication id was waiting. */
  readonly replacedId: string | undefined;
}

export interface PurgeRequest extends Named {
  /** Also forgets the queue and its deduplication ids. */
  readonly deletesQueue?: boolean | undefined;
}

export interface Purged {
  /** The messages that this request has removed. */
  readonly purged: number;
  /** False if the request has to be repeated. */
  readonly isComplete: boolean;
}

export interface RateLimitRequest extends Named {
  /** Units per period, at most 1,000 for each of its milliseconds. */
  readonly limit: number;
  readonly periodMs: number;
  /** Units that can be taken at once. Default: `limit`. */
  readonly burst?: number | undefined;
  /** Units to take: 1 to `burst`. Default 1. */
  readonly cost?: number | undefined;
}

export interface RateLimitResult {
  readonly allowed: boolean;
  /** Units that could be taken now. */
  readonly remaining: number;
  /** Milliseconds until a denied request would be allowed; 0 for an allowed one. */
  readonly retryAfterMs: number;
  /** Milliseconds until the whole burst is available again. */
  readonly resetAfterMs: number;
}

/**
 * Every method fails with `HF_BAD_REQUEST` for values beyond the limits in `limits.ts`, before anything is changed. Those with a
 * keyspace fail with `HF_KEYSPACE_NOT_FOUND`, or with `HF_UNSUPPORTED` if it is leaderless.
 */
export interface Coordination {
  /** @param ttlMs LEASE_TTL_MS_MIN to LEASE_TTL_MS_MAX. The lease belongs to `options.leaseTenant`. */
  grantLease(ttlMs: number, options?: WriteOptions): Promise<LeaseGrant>;
  /** @throws HoldfastError `HF_LEASE_NOT_FOUND` */
  renewLease(id: number, options?: RequestOptions): Promise<LeaseGrant>;
  /** @throws HoldfastError `HF_LEASE_NOT_FOUND` */
  inspectLease(id: number, options?: RequestOptions): Promise<LeaseInfo>;
  /** Deletes its keys and releases its locks, at the returned revision. @throws HoldfastError `HF_LEASE_NOT_FOUND` */
  revokeLease(id: number, options?: RevokeOptions): Promise<{ readonly revision: number }>;

  /**
   * Requests are granted in the order of their arrival.
   *
   * @throws HoldfastError `HF_LOCK_BUSY` at the end of the wait; `HF_LEASE_NOT_FOUND`; `HF_LOCK_NOT_HELD` when the request has been
   *   released or its own lease has ended; `HF_QUOTA_EXCEEDED` when the lock has LOCK_REQUESTS_MAX requests
   */
  acquire(request: AcquireRequest, options?: RequestOptions): Promise<LockGrant>;
  /** Renews the lease of a grant. @throws HoldfastError `HF_LOCK_NOT_HELD` */
  renewLock(fence: Fence, options?: RequestOptions): Promise<LockGrant & { readonly validForMs: number }>;
  /** `released` is false if the request had already ended. An idempotency key is only possible with a token. */
  release(request: ReleaseRequest, options?: WriteOptions): Promise<{ readonly released: boolean }>;
  inspectLock(request: InspectLockRequest, options?: RequestOptions): Promise<LockState>;

  /** Adds 1 to 100 messages atomically. A message with a deduplication id must be the only one. */
  enqueue(
    queue: Named,
    messages: readonly NewMessage[],
    options?: WriteOptions,
  ): Promise<readonly Enqueued[]>;
  /** Returns no messages if none became ready during the wait. */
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
  /** It ends visibility timeouts that have passed, like a receive. */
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
  /** Undefined if there is none. */
  getFeed(feed: Named, options?: RequestOptions): Promise<FeedInfo | undefined>;
  /** Its messages stay in their queue. `deleted` is false if there was none. */
  deleteFeed(feed: Named, options?: RequestOptions): Promise<{ readonly deleted: boolean }>;
  listFeeds(request: ListQueuesRequest, options?: RequestOptions): Promise<FeedPage>;
  /** Removes a message that is neither in flight nor dead. */
  cancelMessage(message: MessageReference, options?: RequestOptions): Promise<MessageChange>;
  /** Makes such a message due in `delayMs` milliseconds. It keeps its id, and its place in its group. */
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
  /** Undefined if there is none. */
  getSchedule(schedule: Named, options?: RequestOptions): Promise<ScheduleInfo | undefined>;
  /** Its messages stay in their queue. `deleted` is false if there was none. */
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

  /** A denied request takes nothing. One that is repeated after a lost response can take its units twice. */
  take(request: RateLimitRequest, options?: RequestOptions): Promise<RateLimitResult>;
  /** Whether this request would be allowed, without taking anything. */
  inspectRateLimit(request: RateLimitRequest, options?: RequestOptions): Promise<RateLimitResult>;
  /** Replenishes all units of the name, at each of its rates. */
  resetRateLimit(name: Named, options?: RequestOptions): Promise<void>;
}
