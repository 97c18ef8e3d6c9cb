import {
  type AcquireRequest,
  checkJson,
  checkName,
  type Coordination,
  type DeadLetterSelection,
  type Enqueued,
  type InspectLockRequest,
  type LeaseGrant,
  type LeaseInfo,
  LOCK_VALUE_BYTES_MAX,
  type LockGrant,
  type LockState,
  type QueueStats,
  type RateLimitRequest,
  type RateLimitResult,
  type ReceivedMessage,
  type ReceiveRequest,
  type ReleaseRequest,
  type RequestOptions,
  type RetryRequest,
  type RevokeOptions,
  SCHEDULE_BODY_BYTES_MAX,
  type WriteOptions,
} from '@holdfast/coordination';
import { fromBase64, utf8 } from '@holdfast/io';
import type { Delivery, Fence, LockName, Named, NewMessage } from '@holdfast/transport';
import { hasCode } from '@holdfast/wire';
import type { GetLeaseResult } from '@holdfast/transport/api';
import { passedByAllRanges } from '../base/retry/write-windows.ts';
import type { CoordinationRoutes } from './coordination-routes.ts';
import { checkBody } from './rest-coordinated.ts';
import { keyspacePath, notOverHttp, percentEncoded } from './rest-request.ts';

/** More of the description of a failure than a queue keeps, in characters. */
const ERROR_CHARS_SENT = 2000;

const RENEWAL = { repetition: 'safe', pool: 'renewals' } as const;

type Result<Method extends keyof Coordination> = Awaited<ReturnType<Coordination[Method]>>;
type Messages<M> = { readonly messages: readonly M[] };

/** Leases, locks, queues and rate limits through a gateway, which determines the tenant from the token. */
export class RestCoordination implements Coordination {
  readonly #routes: CoordinationRoutes;
  /** Of the latest enqueue; 0 before the first. Only the retry of an enqueue could change a keyspace that has replaced its own. */
  #revision = 0;

  constructor(routes: CoordinationRoutes) {
    this.#routes = routes;
  }

  grantLease(ttlMs: number, options: WriteOptions = {}): Promise<LeaseGrant> {
    return this.#routes.ask({ path: '/v1/leases', members: { ttlMs }, repetition: 'recorded' }, options);
  }

  renewLease(id: number, options: RequestOptions = {}): Promise<LeaseGrant> {
    return this.#routes.ask({ path: `/v1/leases/${id}:renew`, ...RENEWAL }, options);
  }

  async inspectLease(id: number, options: RequestOptions = {}): Promise<LeaseInfo> {
    const lease = await this.#routes.ask<GetLeaseResult>(
      { method: 'GET', path: `/v1/leases/${id}` },
      options,
    );
    return {
      ...lease,
      keys: lease.keys.map(({ keyspace, keyBase64url }) => ({ keyspace, key: fromBase64(keyBase64url) })),
    };
  }

  async revokeLease(id: number, options: RevokeOptions = {}): Promise<{ readonly revision: number }> {
    if (options.permit !== undefined) throw notOverHttp('checks of a revocation');
    return this.#routes.ask({ method: 'DELETE', path: `/v1/leases/${id}`, recognizesCopies: true }, options);
  }

  async acquire(request: AcquireRequest, options: RequestOptions = {}): Promise<LockGrant> {
    const { isElection, mode, waitMs, requestId, value } = request;
    if (value !== undefined) checkJson('the value', value, LOCK_VALUE_BYTES_MAX);
    const { result, retriedAfterMs } = await this.#routes.send<
      Partial<LockGrant> & { readonly token: number }
    >(
      {
        path: `${lockPath(request)}:${isElection === true ? 'campaign' : 'acquire'}`,
        members: { ...toMembers(request), mode: mode === 'exclusive' ? undefined : mode },
        waitMs,
        ...(requestId !== undefined && { repetition: 'safe' }),
      },
      options,
    );
    // The gateway counts from the last attempt, and the caller from the first.
    const { token, validForMs } = result;
    return { token, validForMs: validForMs === undefined ? undefined : validForMs + retriedAfterMs };
  }

  async renewLock(
    fence: Fence,
    options: RequestOptions = {},
  ): Promise<LockGrant & { readonly validForMs: number }> {
    return this.#routes.ask(
      { path: `${lockPath(fence)}:renew`, members: { token: fence.token }, ...RENEWAL },
      options,
    );
  }

  async release(
    request: ReleaseRequest,
    options: WriteOptions = {},
  ): Promise<{ readonly released: boolean }> {
    const { isElection, requestId } = request;
    const path = `${lockPath(request)}:${isElection === true ? 'resign' : 'release'}`;
    // The gateway refuses the key of a caller together with a request id.
    const repetition = requestId === undefined || options.idempotencyKey !== undefined ? 'recorded' : 'safe';
    return this.#routes.ask({ path, members: toMembers(request), repetition }, options);
  }

  async inspectLock(request: InspectLockRequest, options: RequestOptions = {}): Promise<LockState> {
    const { waitMs } = request;
    return this.#routes.ask(
      { method: 'GET', path: lockPath(request), members: toMembers(request), waitMs },
      options,
    );
  }

  async enqueue(
    queue: Named,
    messages: readonly NewMessage[],
    options: WriteOptions = {},
  ): Promise<readonly Enqueued[]> {
    const path = `${namedPath('queues', queue)}:enqueue`;
    for (const message of messages) checkBody(message);
    const members = { messages };
    const result = await this.#routes.ask<Messages<Enqueued> & { readonly revision: number }>(
      {
        path,
        members,
        repetition: 'recorded',
        canPipeline: true,
        getSinceRevision: () => passedByAllRanges(this.#revision),
      },
      options,
    );
    this.#revision = Math.max(this.#revision, result.revision);
    return result.messages;
  }

  async receive(request: ReceiveRequest, options: RequestOptions = {}): Promise<readonly ReceivedMessage[]> {
    const { waitMs } = request;
    const route = {
      path: `${namedPath('queues', request)}:receive`,
      members: toMembers(request),
      waitMs,
    };
    const { result, retriedAfterMs } = await this.#routes.send<Messages<ReceivedMessage>>(route, options);
    return result.messages.map((message) => ({
      ...message,
      validForMs: message.validForMs + retriedAfterMs,
    }));
  }

  async extend(delivery: Delivery, visibilityMs: number, options: RequestOptions = {}): Promise<void> {
    const members = { receipt: delivery.receipt, visibilityMs };
    await this.#routes.ask({ path: `${namedPath('queues', delivery)}:extend`, members, ...RENEWAL }, options);
  }

  async acknowledge(delivery: Delivery, options: WriteOptions = {}): Promise<void> {
    const members = { receipt: delivery.receipt };
    await this.#routes.ask(
      {
        path: `${namedPath('queues', delivery)}:acknowledge`,
        members,
        repetition: 'recorded',
        canPipeline: true,
      },
      options,
    );
  }

  async retry(request: RetryRequest, options: RequestOptions = {}): Promise<{ readonly isDead: boolean }> {
    const members = {
      ...toMembers(request),
      error: request.error?.slice(0, ERROR_CHARS_SENT).toWellFormed(),
    };
    return this.#routes.ask(
      { path: `${namedPath('queues', request)}:retry`, members, recognizesCopies: true },
      options,
    );
  }

  redrive(
    selection: DeadLetterSelection,
    options: RequestOptions = {},
  ): Promise<{ readonly ids: readonly string[] }> {
    return this.#changeOnce(selection, 'redrive', toMembers(selection), options);
  }

  discard(
    selection: DeadLetterSelection,
    options: RequestOptions = {},
  ): Promise<{ readonly ids: readonly string[] }> {
    return this.#changeOnce(selection, 'discard', toMembers(selection), options);
  }

  async queueStats(queue: Named, options: RequestOptions = {}): Promise<QueueStats> {
    return this.#routes.ask({ method: 'GET', path: namedPath('queues', queue) }, options);
  }

  async listMessages(
    ...[request, options = {}]: Parameters<Coordination['listMessages']>
  ): Promise<Result<'listMessages'>> {
    return this.#routes.ask(
      { method: 'GET', path: `${namedPath('queues', request)}:messages`, members: toMembers(request) },
      options,
    );
  }

  async listQueues(
    ...[{ keyspace, ...members }, options = {}]: Parameters<Coordination['listQueues']>
  ): Promise<Result<'listQueues'>> {
    return this.#routes.ask({ method: 'GET', path: resourcePath('queues', keyspace), members }, options);
  }

  async cancelMessage(
    ...[message, options = {}]: Parameters<Coordination['cancelMessage']>
  ): Promise<Result<'cancelMessage'>> {
    return this.#changeOnce(message, 'cancel', toMembers(message), options);
  }

  async reschedule(
    ...[message, delayMs, options = {}]: Parameters<Coordination['reschedule']>
  ): Promise<Result<'reschedule'>> {
    return this.#changeOnce(message, 'reschedule', { id: message.id, delayMs }, options);
  }

  async replaceMessage(
    ...[queue, message, options = {}]: Parameters<Coordination['replaceMessage']>
  ): Promise<Result<'replaceMessage'>> {
    checkBody(message);
    return this.#changeOnce(queue, 'replace', { ...message }, options);
  }

  async purge(
    ...[{ deletesQueue, ...queue }, options = {}]: Parameters<Coordination['purge']>
  ): Promise<Result<'purge'>> {
    return deletesQueue === true
      ? this.#routes.ask(
          { method: 'DELETE', path: namedPath('queues', queue), recognizesCopies: true },
          options,
        )
      : this.#changeOnce(queue, 'purge', {}, options);
  }

  async putFeed(
    ...[{ keyspace, name, ...members }, options = {}]: Parameters<Coordination['putFeed']>
  ): Promise<Result<'putFeed'>> {
    const path = namedPath('feeds', { keyspace, name });
    return this.#routes.ask({ method: 'PUT', path, members, recognizesCopies: true }, options);
  }

  async restartFeed(
    ...[{ keyspace, name, ...members }, options = {}]: Parameters<Coordination['restartFeed']>
  ): Promise<Result<'restartFeed'>> {
    const path = `${namedPath('feeds', { keyspace, name })}:restart`;
    return this.#routes.ask({ path, members, recognizesCopies: true }, options);
  }

  async getFeed(feed: Named, options: RequestOptions = {}): Promise<Result<'getFeed'>> {
    try {
      return await this.#routes.ask({ method: 'GET', path: namedPath('feeds', feed) }, options);
    } catch (error) {
      if (hasCode(error, 'HF_FEED_NOT_FOUND')) return undefined;
      throw error;
    }
  }

  async deleteFeed(feed: Named, options: RequestOptions = {}): Promise<Result<'deleteFeed'>> {
    return this.#routes.ask(
      { method: 'DELETE', path: namedPath('feeds', feed), recognizesCopies: true },
      options,
    );
  }

  async listFeeds(
    ...[{ keyspace, ...members }, options = {}]: Parameters<Coordination['listFeeds']>
  ): Promise<Result<'listFeeds'>> {
    return this.#routes.ask({ method: 'GET', path: resourcePath('feeds', keyspace), members }, options);
  }

  async putSchedule(
    ...[{ keyspace, name, ...members }, options = {}]: Parameters<Coordination['putSchedule']>
  ): Promise<Result<'putSchedule'>> {
    if (members.body !== undefined) checkJson('the body', members.body, SCHEDULE_BODY_BYTES_MAX);
    const path = namedPath('schedules', { keyspace, name });
    return this.#routes.ask({ method: 'PUT', path, members, recognizesCopies: true }, options);
  }

  async getSchedule(schedule: Named, options: RequestOptions = {}): Promise<Result<'getSchedule'>> {
    try {
      return await this.#routes.ask({ method: 'GET', path: namedPath('schedules', schedule) }, options);
    } catch (error) {
      if (hasCode(error, 'HF_SCHEDULE_NOT_FOUND')) return undefined;
      throw error;
    }
  }

  async deleteSchedule(schedule: Named, options: RequestOptions = {}): Promise<Result<'deleteSchedule'>> {
    const path = namedPath('schedules', schedule);
    return this.#routes.ask({ method: 'DELETE', path, recognizesCopies: true }, options);
  }

  async pauseSchedule(schedule: Named, options: RequestOptions = {}): Promise<Result<'pauseSchedule'>> {
    const path = `${namedPath('schedules', schedule)}:pause`;
    return this.#routes.ask({ path, recognizesCopies: true }, options);
  }

  async resumeSchedule(schedule: Named, options: RequestOptions = {}): Promise<Result<'resumeSchedule'>> {
    const path = `${namedPath('schedules', schedule)}:resume`;
    return this.#routes.ask({ path, recognizesCopies: true }, options);
  }

  async runSchedule(schedule: Named, options: RequestOptions = {}): Promise<Result<'runSchedule'>> {
    const path = `${namedPath('schedules', schedule)}:run`;
    return this.#routes.ask({ path, recognizesCopies: true }, options);
  }

  async listSchedules(
    ...[{ keyspace, ...members }, options = {}]: Parameters<Coordination['listSchedules']>
  ): Promise<Result<'listSchedules'>> {
    return this.#routes.ask({ method: 'GET', path: resourcePath('schedules', keyspace), members }, options);
  }

  async inspectRateLimit(
    ...[request, options = {}]: Parameters<Coordination['inspectRateLimit']>
  ): Promise<Result<'inspectRateLimit'>> {
    return this.#routes.ask(
      {
        method: 'GET',
        path: namedPath('rate-limits', request),
        members: toMembers(request),
      },
      options,
    );
  }

  async resetRateLimit(
    ...[name, options = {}]: Parameters<Coordination['resetRateLimit']>
  ): Promise<Result<'resetRateLimit'>> {
    await this.#routes.ask(
      { method: 'DELETE', path: namedPath('rate-limits', name), recognizesCopies: true },
      options,
    );
  }

  async take(request: RateLimitRequest, options: RequestOptions = {}): Promise<RateLimitResult> {
    const path = `${namedPath('rate-limits', request)}:take`;
    return this.#routes.ask({ path, members: toMembers(request), repetition: 'recorded' }, options);
  }

  /** A change of a queue that reads before it writes, and is not retried. */
  async #changeOnce<T>(
    queue: Named,
    action: string,
    members: Readonly<Record<string, unknown>>,
    options: RequestOptions,
  ): Promise<T> {
    return this.#routes.ask(
      { path: `${namedPath('queues', queue)}:${action}`, members, recognizesCopies: true },
      options,
    );
  }
}

/** The members of a request that are not in its path. */
function toMembers({
  keyspace: _keyspace,
  name: _name,
  isElection: _isElection,
  ...members
}: LockName): Record<string, unknown> {
  return members;
}

function lockPath(lock: LockName): string {
  return namedPath(lock.isElection === true ? 'elections' : 'locks', lock);
}

export function namedPath(resource: string, { keyspace, name }: Named): string {
  const path = resourcePath(resource, keyspace);
  checkName('the name', name);
  return `${path}/${percentEncoded(utf8(name))}`;
}

export function resourcePath(resource: string, keyspace: Named['keyspace']): string {
  if (typeof keyspace !== 'string') throw notOverHttp('keyspaces by number');
  return `${keyspacePath(keyspace)}/${resource}`;
}
