import { type Caller, findOwner, type Role } from '@holdfast/access';
import type { Owner } from '@holdfast/catalog';
import type { Named } from '@holdfast/client';
import {
  type Coordination,
  type FeedRestart,
  hasSeconds,
  type LeaseGrant,
  type LeaseInfo,
  type RequestOptions,
  type WriteOptions,
  scheduleNotFound,
} from '@holdfast/coordination';
import { utf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { CallerRequest, Services } from './services.ts';

/**
 * Leases, locks, queues and rate limits for one caller. The name of a lock, a queue or a rate limit needs the same grant as a key. A
 * lease belongs to the tenant that has requested it, and does not exist for other tenants.
 */
export class CallerCoordination implements Coordination {
  readonly #services: Services;
  readonly #inner: Coordination;
  readonly #request: CallerRequest;
  readonly #caller: Caller;

  constructor(services: Services, request: CallerRequest) {
    this.#services = services;
    this.#inner = services.client.coordination;
    this.#request = request;
    this.#caller = request.caller;
  }

  async grantLease(ttlMs: number, options?: WriteOptions): Promise<LeaseGrant> {
    this.#caller.permitLease('write');
    return this.#inner.grantLease(ttlMs, {
      ...this.#bind(options),
      leaseTenant: this.#caller.principal.tenant,
    });
  }

  async renewLease(id: number, options?: RequestOptions): Promise<LeaseGrant> {
    this.#caller.permitLease('write');
    return this.#inner.renewLease(id, this.#bind(options));
  }

  /** Lists only the keys and locks that the caller may read. */
  async inspectLease(id: number, options?: RequestOptions): Promise<LeaseInfo> {
    const caller = this.#caller;
    caller.permitLease('read');
    const { keys, locks, ...lease } = await this.#inner.inspectLease(id, this.#bind(options));
    this.#request.spendOperations(keys.length + locks.length);
    const ids = await this.#findBoundIds(options);
    const mayRead = (name: string, key: Uint8Array): boolean => {
      const isVisible = caller.mayRead({ name, id: ids.get(name) }, { key });
      if (isVisible) caller.noteAccess('read', name);
      return isVisible;
    };
    return {
      ...lease,
      keys: keys.filter(({ keyspace, key }) => mayRead(keyspace, key)),
      locks: locks.filter(({ keyspace, name }) => mayRead(keyspace, utf8(name))),
    };
  }

  /** Needs the right to write all keys and locks of the lease. */
  async revokeLease(id: number, options?: RequestOptions): Promise<{ readonly revision: number }> {
    const caller = this.#caller;
    caller.permitLease('write');
    const ids = await this.#findBoundIds(options);
    const permit = (name: string, key: Uint8Array): void => {
      this.#request.spendOperations(1);
      if (!caller.mayWrite({ name, id: ids.get(name) }, { key })) throw new HoldfastError('HF_FORBIDDEN');
      caller.noteAccess('write', name);
    };
    return this.#inner.revokeLease(id, { ...this.#bind(options), permit });
  }

  readonly inspectLock: Coordination['inspectLock'] = async (named, options) =>
    this.#inner.inspectLock(this.#permit('read', named), this.#bind(options));

  readonly acquire: Coordination['acquire'] = async (named, options) =>
    this.#inner.acquire(this.#permit('write', named), {
      ...this.#bind(options),
      principal: this.#caller.principal.id,
    });

  readonly renewLock: Coordination['renewLock'] = async (named, options) =>
    this.#inner.renewLock(this.#permit('write', named), this.#bind(options));

  readonly release: Coordination['release'] = async (named, options) =>
    this.#inner.release(this.#permit('write', named), this.#bind(options));

  readonly take: Coordination['take'] = async (named, options) =>
    this.#inner.take(this.#permit('write', named), this.#bind(options));

  readonly queueStats: Coordination['queueStats'] = async (named, options) => {
    const queue = this.#permit('read', named);
    return this.#inner.queueStats(queue, this.#bindQueue(queue, options));
  };

  readonly listMessages: Coordination['listMessages'] = async (named, options) => {
    const queue = this.#permit('read', named);
    return this.#inner.listMessages(queue, this.#bindQueue(queue, options));
  };

  readonly putFeed: Coordination['putFeed'] = async (request, options) => {
    const { feed, owner } = await this.#permitFeedOwner(request);
    return this.#inner.putFeed(feed, { ...this.#bind(options), owner });
  };

  readonly restartFeed: Coordination['restartFeed'] = async (request, options) => {
    const { feed, owner } = await this.#permitFeedOwner(request);
    return this.#inner.restartFeed(feed, { ...this.#bind(options), owner });
  };

  readonly deleteFeed: Coordination['deleteFeed'] = async (named, options) =>
    this.#inner.deleteFeed(this.#permitFeeds('admin', named), this.#bind(options));

  readonly getFeed: Coordination['getFeed'] = async (named, options) =>
    this.#inner.getFeed(this.#permitFeeds('read', named), this.#bind(options));

  readonly listFeeds: Coordination['listFeeds'] = async (request, options) =>
    this.#inner.listFeeds(this.#permitFeeds('read', request), this.#bind(options));

  readonly inspectRateLimit: Coordination['inspectRateLimit'] = async (named, options) =>
    this.#inner.inspectRateLimit(this.#permit('read', named), this.#bind(options));

  readonly resetRateLimit: Coordination['resetRateLimit'] = async (named, options) =>
    this.#inner.resetRateLimit(this.#permit('write', named), this.#bind(options));

  /** The grant for a prefix covers all names that begin with it. */
  readonly listQueues: Coordination['listQueues'] = async (request, options) => {
    const { keyspace } = this.#permit('read', { keyspace: request.keyspace, name: request.prefix ?? '' });
    return this.#inner.listQueues({ ...request, keyspace }, this.#bind(options));
  };

  /**
   * The messages of a schedule are not counted against the rate limits of its author. So only an administrator can have more than
   * one in a minute.
   */
  readonly putSchedule: Coordination['putSchedule'] = async ({ ownerKey, ...request }, options) => {
    const { keyspace, queue } = request;
    const granted = permitSchedule(this.#caller, request);
    this.#caller.countCoordination('write');
    const { owner } = await findOwner(this.#caller, ownerKey, this.#services.owners, (key) =>
      granted.push(...permitSchedule(key, request)),
    );
    const bound = { ...request, keyspace: findOldestId(granted) ?? keyspace };
    const schedule = await this.#inner.putSchedule(bound, { ...this.#bind(options), owner });
    this.#services.queueMetrics.used(String(keyspace), { keyspace: bound.keyspace, name: queue });
    return schedule;
  };

  readonly getSchedule: Coordination['getSchedule'] = async (named, options) =>
    this.#inner.getSchedule(this.#permit('read', named), this.#bind(options));

  readonly deleteSchedule: Coordination['deleteSchedule'] = async (named, options) =>
    this.#inner.deleteSchedule(this.#permit('write', named), this.#bind(options));

  readonly pauseSchedule: Coordination['pauseSchedule'] = async (named, options) =>
    this.#inner.pauseSchedule(this.#permit('write', named), this.#bind(options));

  readonly resumeSchedule: Coordination['resumeSchedule'] = async (named, options) =>
    this.#inner.resumeSchedule(this.#permit('write', named), this.#bind(options));

  readonly runSchedule: Coordination['runSchedule'] = async (named, options) => {
    const schedule = this.#permit('write', named);
    const found = await this.#inner.getSchedule(schedule, this.#bind(options));
    if (found === undefined) throw scheduleNotFound(named);
    const queue = this.#caller.permitName('write', { ...named, name: found.queue });
    return this.#inner.runSchedule(
      { ...named, keyspace: findOldestId([schedule, queue]) ?? named.keyspace },
      { ...this.#bind(options), permittedQueue: found.queue },
    );
  };

  readonly listSchedules: Coordination['listSchedules'] = async (request, options) => {
    const { keyspace } = this.#permit('read', { keyspace: request.keyspace, name: request.prefix ?? '' });
    return this.#inner.listSchedules({ ...request, keyspace }, this.#bind(options));
  };

  readonly cancelMessage: Coordination['cancelMessage'] = (named, options) =>
    this.#changeQueue(named, (queue) => this.#inner.cancelMessage(queue, this.#bindQueue(queue, options)));

  readonly purge: Coordination['purge'] = (named, options) =>
    this.#changeQueue(named, (queue) => this.#inner.purge(queue, this.#bindQueue(queue, options)));

  readonly reschedule: Coordination['reschedule'] = (named, delayMs, options) =>
    this.#changeQueue(named, (queue) =>
      this.#inner.reschedule(queue, delayMs, this.#bindQueue(queue, options)),
    );

  readonly replaceMessage: Coordination['replaceMessage'] = (named, message, options) =>
    this.#changeQueue(named, (queue) =>
      this.#inner.replaceMessage(queue, message, this.#bindQueue(queue, options)),
    );

  readonly enqueue: Coordination['enqueue'] = (named, messages, options) =>
    this.#changeQueue(named, (queue) =>
      this.#inner.enqueue(queue, messages, this.#bindQueue(queue, options)),
    );

  readonly extend: Coordination['extend'] = (named, visibilityMs, options) =>
    this.#changeQueue(named, (queue) =>
      this.#inner.extend(queue, visibilityMs, this.#bindQueue(queue, options)),
    );

  readonly acknowledge: Coordination['acknowledge'] = (named, options) =>
    this.#changeQueue(named, (queue) => this.#inner.acknowledge(queue, this.#bindQueue(queue, options)));

  readonly retry: Coordination['retry'] = (named, options) =>
    this.#changeQueue(named, (queue) => this.#inner.retry(queue, this.#bindQueue(queue, options)));

  readonly redrive: Coordination['redrive'] = (named, options) =>
    this.#changeQueue(named, (queue) => this.#inner.redrive(queue, this.#bindQueue(queue, options)));

  readonly discard: Coordination['discard'] = (named, options) =>
    this.#changeQueue(named, (queue) => this.#inner.discard(queue, this.#bindQueue(queue, options)));

  readonly receive: Coordination['receive'] = (named, options) =>
    this.#changeQueue(named, (queue) => {
      this.#caller.noteAccess('read', String(named.keyspace));
      return this.#inner.receive(queue, this.#bindQueue(queue, options));
    });

  async #changeQueue<N extends Named, R>(named: N, change: (queue: N) => Promise<R>): Promise<R> {
    const queue = this.#permit('write', named);
    const result = await change(queue);
    this.#services.queueMetrics.used(String(named.keyspace), queue);
    return result;
  }

  #permit<N extends Named>(role: Role, named: N): N {
    const { keyspace } = this.#caller.permitName(role, named);
    this.#caller.countCoordination(role);
    return { ...named, keyspace };
  }

  /** A feed keeps the history of its whole keyspace, and its definition and its counts tell of any key. */
  #permitFeeds<N extends Pick<Named, 'keyspace'>>(role: 'read' | 'admin', request: N): N {
    const name = String(request.keyspace);
    const keyspace = this.#caller.permitKeyspace(role, { name });
    this.#caller.noteAccess(role === 'read' ? role : 'write', name);
    this.#caller.countCoordination(role);
    return { ...request, keyspace };
  }

  async #permitFeedOwner<N extends FeedRestart>(
    request: N,
  ): Promise<{ readonly feed: N; readonly owner: Owner }> {
    const name = String(request.keyspace);
    const granted: Named[] = [this.#permitFeeds('admin', request)];
    this.#caller.noteAccess('read', name);
    const { owner } = await findOwner(this.#caller, request.ownerKey, this.#services.owners, (key) =>
      granted.push({ name: request.name, keyspace: key.permitKeyspace('admin', { name }) }),
    );
    return { feed: { ...request, keyspace: findOldestId(granted) ?? name, ownerKey: undefined }, owner };
  }

  /** For requests that see or change messages, which can be the events of a feed. @param granted from `#permit` */
  #bindQueue<Options extends RequestOptions>(
    granted: Named,
    options: Options | undefined,
  ): Partial<Options> & RequestOptions {
    return {
      ...this.#bind(options),
      mayReadPrefix: (prefix) => this.#caller.mayReadPrefix(prefix, granted.keyspace),
      deliveryMeter: this.#caller,
    };
  }

  #bind<Options extends RequestOptions>(options: Options | undefined): Partial<Options> & RequestOptions {
    const { tenant, leaseTenant } = this.#caller;
    return { ...(options as Options), tenant, leaseTenant, meter: this.#caller };
  }

  /**
   * The present ids of the keyspaces to which grants of the caller are bound; 0: there is none. A lease knows only names, and a
   * grant must not apply to a later keyspace of the same name.
   */
  async #findBoundIds({ deadlineMs }: RequestOptions = {}): Promise<ReadonlyMap<string, number>> {
    const names = new Set(
      this.#caller.principal.grants.flatMap(({ keyspace, keyspaceId }) =>
        keyspaceId === undefined ? [] : keyspace,
      ),
    );
    const describe = async (name: string): Promise<[string, number]> => [
      name,
      (await this.#services.client.keyspaceAdmin.describe(name, { deadlineMs }))?.id ?? 0,
    ];
    return new Map(await Promise.all([...names].map(describe)));
  }
}

/** If any of these grants is for an earlier keyspace of the same name, the oldest id makes the request fail. */
function findOldestId(granted: readonly Named[]): Named['keyspace'] | undefined {
  const ids = granted.flatMap(({ keyspace }) => (typeof keyspace === 'number' ? keyspace : []));
  return ids.toSorted((a, b) => a - b).at(0);
}

/** Checks the rights to put a schedule. @returns the schedule and its queue, with the keyspaces to use */
export function permitSchedule(
  caller: Caller,
  request: Named & { readonly queue: string; readonly cron: string },
): Named[] {
  const { keyspace, queue, cron } = request;
  return [
    caller.permitName(hasSeconds(cron) ? 'admin' : 'write', request),
    caller.permitName('write', { keyspace, name: queue }),
  ];
}
