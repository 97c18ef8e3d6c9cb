/** The arguments of leases, locks, elections, queues and rate limits. These rules check types; `libs/services/coordination` checks limits. */
import {
  type AcquireRequest,
  type Coordination,
  type DeadLetterSelection,
  type FeedRequest,
  type InspectLockRequest,
  type ListMessagesRequest,
  MESSAGE_STATES,
  type MessageReference,
  type PurgeRequest,
  type RateLimitRequest,
  type ReceiveRequest,
  type ReleaseRequest,
  type RetryRequest,
  type ScheduleDefinition,
  VISIBILITY_MS_MAX,
  MESSAGES_MAX,
  type FeedRestart,
} from '@holdfast/coordination';
import type { Delivery, Fence, LockName, MessageStep, Named, NewMessage } from '@holdfast/transport';
import {
  CALL,
  callOptions,
  codec,
  fence,
  milliseconds,
  nameOrId,
  signal,
  value,
  without,
} from './common-rules.ts';
import {
  arrayOf,
  boolean,
  byteArray,
  callable,
  explicit,
  type Fields,
  having,
  implementing,
  integer,
  number,
  object,
  oneOf,
  options,
  string,
  unicode,
} from './rules.ts';
import { rejects, type Signatures, throws } from './signature.ts';

const NAMED: Fields<Named> = { keyspace: nameOrId, name: string };
const LOCK_NAME: Fields<LockName> = { ...NAMED, isElection: boolean };
const MODE = { mode: oneOf('exclusive', 'shared', 'counting'), permits: number };
const SETTINGS: Fields<Omit<NewMessage, 'body'>> = {
  delayMs: number,
  priority: number,
  group: string,
  deduplicationId: string,
  deduplicationMs: number,
  maxAttempts: number,
  backoffMs: number,
};
const FEED: Fields<Omit<FeedRequest, keyof Named>> = {
  queue: string,
  prefix: unicode,
  where: unicode,
  includeExisting: boolean,
  omitUnchanged: boolean,
  maxBacklog: number,
  maxLagMs: number,
  maxAttempts: number,
  backoffMs: number,
};
const SCHEDULE: Fields<Omit<ScheduleDefinition, 'body'>> = {
  ...without(SETTINGS, 'delayMs', 'deduplicationId', 'deduplicationMs'),
  cron: string,
  timeZone: string,
  queue: string,
  catchUpMs: number,
  overlap: oneOf('allow', 'skip'),
  ownerKey: string,
};
const DEMAND = { maxMessages: number, waitMs: number, visibilityMs: number };
const FAILURE = { delayMs: number, dead: boolean, error: string };
const SELECTION = { ids: explicit(arrayOf(string)), limit: number };
const RATE = { limit: number, periodMs: number, burst: number, cost: number };
const REQUEST = {
  ...CALL,
  tenant: number,
  meter: implementing('a meter', 'chargeWritten'),
  leaseTenant: string,
  repeatedSince: number,
  permittedQueue: string,
  mayReadPrefix: callable,
  owner: having('an owner', { id: string, tenant: string }),
};
const HOLD = {
  ...CALL,
  ttlMs: number,
  lease: implementing('a lease, as db.lease() returns it', 'revoke'),
  waitMs: milliseconds,
};

const named = <T extends Named>(
  fields: Fields<Omit<T, keyof Named>>,
  ...required: readonly (keyof T & string)[]
) => object<T>({ ...NAMED, ...fields } as Fields<T>, 'keyspace', 'name', ...required);
const queue = named<Named>({});
const delivery = named<Delivery>({ receipt: string }, 'receipt');
const selection = named<DeadLetterSelection>({ ...SELECTION, ids: arrayOf(string) });
const reference = named<MessageReference>({ id: string }, 'id');
const state = oneOf(...MESSAGE_STATES);
const requestOptions = options(REQUEST);
const writeOptions = options({
  ...REQUEST,
  idempotencyKey: byteArray,
  idempotencyScope: oneOf('call', 'long-call'),
});
const ofLease = rejects({ id: number, options: requestOptions });

/** The members of an `Operation` and of its transaction. */
export const COORDINATED_STEPS = {
  fences: arrayOf(fence),
  enqueue: arrayOf(named<Named & NewMessage>({ ...SETTINGS, body: string }, 'body')),
  acknowledge: arrayOf(delivery),
  cancel: arrayOf(named<MessageStep>({ id: string, ifWaiting: boolean }, 'id')),
  reschedule: arrayOf(
    named<MessageStep & { readonly delayMs: number }>(
      { id: string, ifWaiting: boolean, delayMs: number },
      'id',
      'delayMs',
    ),
  ),
};

export const COORDINATION: Signatures<Coordination> = {
  grantLease: rejects({ ttlMs: number, options: writeOptions }),
  renewLease: ofLease,
  inspectLease: ofLease,
  revokeLease: rejects({ id: number, options: options({ ...REQUEST, permit: callable }) }),
  acquire: rejects({
    request: named<AcquireRequest>({
      ...LOCK_NAME,
      ...MODE,
      lease: number,
      ttlMs: number,
      waitMs: number,
      requestId: string,
      value: string,
    }),
    options: requestOptions,
  }),
  renewLock: rejects({
    fence: named<Fence>({ ...LOCK_NAME, token: number }, 'token'),
    options: requestOptions,
  }),
  release: rejects({
    request: named<ReleaseRequest>({ ...LOCK_NAME, token: number, requestId: string }),
    options: writeOptions,
  }),
  inspectLock: rejects({
    request: named<InspectLockRequest>({ ...LOCK_NAME, known: number, waitMs: number }),
    options: requestOptions,
  }),
  enqueue: rejects({
    queue,
    messages: arrayOf(object<NewMessage>({ ...SETTINGS, body: string }, 'body')),
    options: writeOptions,
  }),
  receive: rejects({ request: named<ReceiveRequest>(DEMAND), options: requestOptions }),
  extend: rejects({ delivery, visibilityMs: number, options: requestOptions }),
  acknowledge: rejects({ delivery, options: writeOptions }),
  retry: rejects({
    request: named<RetryRequest>({ ...FAILURE, keepsAttempt: boolean, receipt: string }, 'receipt'),
    options: requestOptions,
  }),
  redrive: rejects({ selection, options: requestOptions }),
  discard: rejects({ selection, options: requestOptions }),
  queueStats: rejects({ queue, options: requestOptions }),
  listMessages: rejects({
    request: named<ListMessagesRequest>({ state, cursor: string, limit: number }, 'state'),
    options: requestOptions,
  }),
  listQueues: rejects({
    request: object({ keyspace: nameOrId, prefix: string, after: string, limit: number }, 'keyspace'),
    options: requestOptions,
  }),
  cancelMessage: rejects({ message: reference, options: requestOptions }),
  reschedule: rejects({ message: reference, delayMs: number, options: requestOptions }),
  replaceMessage: rejects({
    queue,
    message: object<NewMessage>({ ...SETTINGS, body: string }, 'body'),
    options: requestOptions,
  }),
  purge: rejects({ request: named<PurgeRequest>({ deletesQueue: boolean }), options: requestOptions }),
  putFeed: rejects({ request: named<FeedRequest>(FEED, 'queue'), options: requestOptions }),
  restartFeed: rejects({
    request: named<FeedRestart>({ includeExisting: boolean }),
    options: requestOptions,
  }),
  getFeed: rejects({ feed: queue, options: requestOptions }),
  deleteFeed: rejects({ feed: queue, options: requestOptions }),
  listFeeds: rejects({
    request: object({ keyspace: nameOrId, prefix: string, after: string, limit: number }, 'keyspace'),
    options: requestOptions,
  }),
  putSchedule: rejects({
    request: named<Named & ScheduleDefinition>({ ...SCHEDULE, body: string }, 'cron', 'queue'),
    options: requestOptions,
  }),
  getSchedule: rejects({ schedule: queue, options: requestOptions }),
  deleteSchedule: rejects({ schedule: queue, options: requestOptions }),
  pauseSchedule: rejects({ schedule: queue, options: requestOptions }),
  resumeSchedule: rejects({ schedule: queue, options: requestOptions }),
  runSchedule: rejects({ schedule: queue, options: requestOptions }),
  listSchedules: rejects({
    request: object({ keyspace: nameOrId, prefix: string, after: string, limit: number }, 'keyspace'),
    options: requestOptions,
  }),
  inspectRateLimit: rejects({
    request: named<RateLimitRequest>(RATE, 'limit', 'periodMs'),
    options: requestOptions,
  }),
  resetRateLimit: rejects({ name: queue, options: requestOptions }),
  take: rejects({ request: named<RateLimitRequest>(RATE, 'limit', 'periodMs'), options: requestOptions }),
};

const lockOptions = { ...HOLD, ...MODE, keyspace: unicode };
const handle = throws({ name: string, options: options({ keyspace: unicode, codec }) });

const withRate = rejects({
  name: string,
  options: object({ ...CALL, ...RATE, keyspace: unicode }, 'limit', 'periodMs'),
});

/** The methods of the client. */
export const COORDINATION_HANDLES = {
  lease: rejects({ options: object({ ...CALL, ttlMs: number }, 'ttlMs') }),
  lock: rejects({ name: string, options: options(lockOptions) }),
  tryLock: rejects({ name: string, options: options(without(lockOptions, 'waitMs')) }),
  election: handle,
  queue: handle,
  queues: throws({ options: options({ ...CALL, keyspace: unicode, prefix: string }) }),
  rateLimit: withRate,
  inspectRateLimit: withRate,
  resetRateLimit: rejects({ name: string, options: options({ ...CALL, keyspace: unicode }) }),
};

const queueHandle = implementing('a queue, as db.queue(name) returns it', 'toStep');
const stepOptions = options({ ifWaiting: boolean });

/** The methods of both kinds of transactions. */
export const COORDINATED_PARTS = {
  fence: throws({ fence }),
  enqueue: throws({
    queue: queueHandle,
    body: value,
    options: options(SETTINGS),
  }),
  acknowledge: throws({ message: having('a received message', { ...NAMED, receipt: string }) }),
  cancel: throws({ queue: queueHandle, id: string, options: stepOptions }),
  reschedule: throws({ queue: queueHandle, id: string, delayMs: number, options: stepOptions }),
};

const plainCall = rejects({ options: callOptions });

export const LEASE = { inspect: plainCall, revoke: plainCall };
export const LOCK = { release: plainCall };
export const ELECTION = {
  campaign: rejects({ value, options: options(HOLD) }),
  leader: plainCall,
  observe: throws({ options: options({ signal }) }),
};
export const MESSAGE = {
  acknowledge: plainCall,
  extend: rejects({ visibilityMs: number, options: callOptions }),
  retry: rejects({ options: options({ ...CALL, ...FAILURE }) }),
  defer: rejects({ delayMs: number, options: callOptions }),
};
export const SCHEDULES = {
  put: rejects({
    name: string,
    schedule: object({ ...SCHEDULE, body: value }, 'cron', 'queue'),
    options: callOptions,
  }),
  get: rejects({ name: string, options: callOptions }),
  delete: rejects({ name: string, options: callOptions }),
  pause: rejects({ name: string, options: callOptions }),
  resume: rejects({ name: string, options: callOptions }),
  run: rejects({ name: string, options: callOptions }),
  list: throws({ options: options({ ...CALL, prefix: string }) }),
};
export const QUEUE = {
  enqueue: rejects({ body: value, options: options({ ...CALL, ...SETTINGS, idempotencyKey: string }) }),
  enqueueMany: rejects({
    bodies: arrayOf(value),
    options: options({
      ...CALL,
      ...without(SETTINGS, 'deduplicationId', 'deduplicationMs'),
      idempotencyKey: string,
    }),
  }),
  receive: rejects({ options: options({ ...CALL, ...DEMAND }) }),
  work: throws({
    handler: callable,
    options: options({
      concurrency: integer(1, 10_000),
      prefetch: integer(0, MESSAGES_MAX),
      visibilityMs: integer(100, VISIBILITY_MS_MAX),
      timeoutMs: integer(1, 2 ** 31 - 1),
      signal,
      onError: callable,
    }),
  }),
  replace: rejects({ body: value, options: object({ ...CALL, ...SETTINGS }, 'deduplicationId') }),
  stats: plainCall,
  messages: throws({ state, options: callOptions }),
  cancel: rejects({ id: string, options: callOptions }),
  reschedule: rejects({ id: string, delayMs: number, options: callOptions }),
  purge: plainCall,
  delete: plainCall,
  redrive: rejects({ options: options({ ...CALL, ...SELECTION }) }),
  discard: rejects({ options: options({ ...CALL, ...SELECTION }) }),
};
export const FEEDS = {
  put: rejects({ name: string, feed: object(FEED, 'queue'), options: callOptions }),
  restart: rejects({ name: string, options: options({ ...CALL, includeExisting: boolean }) }),
  get: rejects({ name: string, options: callOptions }),
  delete: rejects({ name: string, options: callOptions }),
  list: throws({ options: callOptions }),
};
