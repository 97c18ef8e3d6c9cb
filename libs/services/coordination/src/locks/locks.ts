import { type Cancel, type Clock, KeyedMutex, LruMap, type Random, randomHex } from '@holdfast/io';
import type { Fence, LockName } from '@holdfast/transport';
import {
  afterChange,
  badRequest,
  hasCode,
  HoldfastError,
  IDEMPOTENCY_BRIEF_WINDOW_MS,
  wallMsOfRevision,
} from '@holdfast/wire';
import type {
  AcquireRequest,
  InspectLockRequest,
  LockGrant,
  LockState,
  ReleaseRequest,
  WriteOptions,
} from '../coordination.ts';
import { lockEntry } from '../leases/attachments.ts';
import { type LeaseRecord, lockRecords, renewRecord, toRow } from '../leases/lease-rows.ts';
import { checkTtl, type Leases } from '../leases/leases.ts';
import {
  checkInteger,
  checkJson,
  checkName,
  LOCK_REQUESTS_MAX,
  LOCK_TTL_MS_DEFAULT,
  LOCK_VALUE_BYTES_MAX,
  WAIT_MS_MAX,
} from '../limits.ts';
import { type Call, parseValue } from '../rows/call.ts';
import type { Directory } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import { type Place } from '../rows/keys.ts';
import { cancelled } from '../rows/wait.ts';
import { lockPrefix, LockQueue, type LockRequest, type QueuedRequest } from './lock-queue.ts';
import { LockWatch, readLockQueue } from './lock-watch.ts';

/** Locks that a process remembers as busy. */
const BUSY_MAX = 4096;

/** How long the last request of a lock is remembered, in milliseconds. */
const LAST_JOIN_MS = IDEMPOTENCY_BRIEF_WINDOW_MS;

/** The pause after a failed renewal of the lease of a waiting request, in milliseconds. */
const RENEWAL_RETRY_MS = 100;

const STILL_QUEUED =
  'the request keeps its place, and may be granted later: repeat it, or release it by its request id';

/** A request that has joined the queue of its lock. */
interface Joined {
  readonly token: number;
  /** Undefined if the request has a lease of the caller instead of its own. */
  readonly lease: OwnLease | undefined;
  /** The token of the request that has joined before it; 0: none in the last minutes. Undefined if this call has only resumed it. */
  readonly previous?: number;
}

interface OwnLease {
  readonly ttlMs: number;
  /** When the last renewal was sent, by the monotonic clock. */
  readonly renewedMs: number;
}

/** Locks and elections. Each request is a row, and the first rows of a lock hold it: see `countHolders`. */
export class Locks {
  readonly #directory: Directory;
  readonly #leases: Leases;
  readonly #random: Random;
  readonly #watches = new Map<string, LockWatch>();
  readonly #joinMutex: KeyedMutex;
  /** Locks that had other requests when this process last tried them. */
  readonly #busy = new LruMap<string, true>(BUSY_MAX);

  constructor(directory: Directory, leases: Leases, clock: Clock, random: Random) {
    this.#joinMutex = new KeyedMutex(clock);
    this.#directory = directory;
    this.#leases = leases;
    this.#random = random;
  }

  async acquire(given: AcquireRequest, first: Call): Promise<LockGrant> {
    let call = first;
    const { clock } = call.transport;
    const beganMs = clock.monotonicMs();
    const { waitMs = 0 } = given;
    const request = toLockRequest(
      given,
      given.requestId ?? randomHex(this.#random, 32),
      call.options.principal,
    );
    const lock = await this.#find(given, call);
    await this.#directory.openLeases(call);
    const name = `${lock.keyspace} ${lock.key}`;
    const watched = waitMs > 0 ? this.#watching(lock)?.queue : undefined;
    // A lock that is probably free is read while the request joins it, which saves a round trip. Polling a busy one writes nothing.
    const isHopeful = watched === undefined && this.#busy.get(name) === undefined;
    const reading = Promise.resolve(watched ?? readLockQueue(call, lock)).then((queue) => {
      if (queue.requests.some(({ id }) => id !== request.id)) this.#busy.set(name, true);
      else this.#busy.delete(name);
      return queue;
    });
    // Its failure is noticed after that of the join.
    reading.catch(() => undefined);
    const earlier = isHopeful ? undefined : await this.#checkQueue(await reading, request, waitMs, call);
    const hasId = given.requestId !== undefined;
    let joined: Joined | undefined;
    let renewer: LeaseRenewer | undefined;
    const join = (own: Call): Promise<Joined> => this.#join(lock, request, given, (call = own));
    try {
      if (earlier !== undefined) joined = await this.#resume(lock, request, earlier.token, call);
      else if (request.mode !== 'exclusive' || waitMs === 0) joined = await join(call);
      else joined = await this.#joinSerially(name, beganMs + waitMs, call, join);
      renewer = new LeaseRenewer(lock, joined, call);
      const before = await afterChange('the request is in the queue of the lock', () => reading);
      if (isHopeful) joined = renewer.joined = await this.#correctJoin(lock, request, joined, before, call);
      const wait = { untilMs: beganMs + waitMs, keepsPlace: hasId && waitMs > 0, id: request.id };
      await this.#awaitGrant(lock, joined.token, inferQueue(before, request, joined), wait, call);
      const { token, lease } = await renewer.refresh();
      return { token, validForMs: lease && Math.floor(lease.renewedMs - beganMs + lease.ttlMs) };
    } catch (error) {
      if (request.lease !== undefined && hasCode(error, 'HF_LOCK_NOT_HELD'))
        await this.#leases.read(request.lease, call.restart());
      // Only the caller may withdraw a request with an id, because a repetition of this call may have been granted.
      if (hasId || hasCode(error, 'HF_LOCK_BUSY', 'HF_LOCK_NOT_HELD')) throw error;
      if (joined !== undefined || (error instanceof HoldfastError && error.outcome === 'unknown'))
        await afterChange('the request may still be in the queue of the lock', () =>
          this.#withdraw(lock, request.id, call.restart({ signal: undefined })),
        );
      throw error;
    } finally {
      renewer?.stop();
    }
  }

  async renew(fence: Fence, call: Call): Promise<LockGrant & { readonly validForMs: number }> {
    const { token } = fence;
    checkInteger('the token', token, 1);
    const lock = await this.#find(fence, call);
    await this.#directory.openLeases(call);
    // The record of its lease outlives the keyspace of the lock, so only this row shows that the request still exists.
    const request = await call.read<LockRequest>(toRow(lock, token));
    if (request === undefined) throw lockNotHeld();
    const { lease } = request.value;
    if (lease === undefined) return { token, validForMs: (await renewOwnLease(lock, token, call)).ttlMs };
    try {
      return { token, validForMs: (await this.#leases.renew(lease, call)).ttlMs };
    } catch (error) {
      if (!hasCode(error, 'HF_LEASE_NOT_FOUND')) throw error;
      if ((await call.read(toRow(lock, token))) === undefined) throw lockNotHeld();
      throw new HoldfastError('HF_FORBIDDEN', {
        detail: 'the lock is held with the lease of another tenant',
      });
    }
  }

  async release(request: ReleaseRequest, call: Call, options: WriteOptions): Promise<boolean> {
    const { token, requestId } = request;
    if ((token === undefined) === (requestId === undefined))
      throw badRequest('a release needs either a token or a request id');
    if (requestId === undefined) checkInteger('the token', token ?? 0, 1);
    else checkRequestId(requestId);
    if (requestId !== undefined && options.idempotencyKey !== undefined)
      throw badRequest('a release by request id can be repeated, and takes no idempotency key');
    const lock = await this.#find(request, call);
    await this.#directory.openLeases(call);
    return requestId === undefined
      ? remove(lock, token ?? 0, call, options)
      : this.#withdraw(lock, requestId, call);
  }

  async inspect(request: InspectLockRequest, call: Call): Promise<LockState> {
    const { known, waitMs = 0 } = request;
    checkInteger('the wait', waitMs, 0, WAIT_MS_MAX);
    if (known !== undefined) checkInteger('the known token', known, 0);
    else if (waitMs > 0) throw badRequest('a wait needs the known token, which is 0 for no holder');
    const lock = await this.#find(request, call);
    const first = await readLockQueue(call, lock);
    if (waitMs === 0 || first.firstToken !== known) return first.state;
    const hasChanged = ({ revision, firstToken }: LockQueue): boolean =>
      revision > first.revision && firstToken !== known;
    const changed = await this.#watch(lock, call).until(hasChanged, waitMs, call);
    return (changed ?? (await readLockQueue(call.restart(), lock))).state;
  }

  /** Makes a transaction depend on a grant. */
  async addFence(draft: Draft, fence: Fence, call: Call): Promise<void> {
    checkInteger('the token of a fence', fence.token, 1);
    draft.check(toRow(await this.#find(fence, call), fence.token), true, lockNotHeld);
  }

  close(error: Error): void {
    for (const watch of this.#watches.values()) watch.close(error);
  }

  async #find(lock: LockName, call: Call): Promise<Place> {
    checkName('the name', lock.name);
    return lockPrefix(await this.#directory.companion(lock.keyspace, call), lock);
  }

  /**
   * Runs `join` after the earlier joins of this process, or at `untilMs` at the latest. If the lock and its leases are in different ranges,
   * each join holds up the next one for several round trips. A burst would then wait inside the nodes, where it delays releases and uses
   * up the deadlines and leases of its own requests.
   *
   * @param join gets a whole deadline if it had to wait
   */
  async #joinSerially(
    name: string,
    untilMs: number,
    call: Call,
    join: (call: Call) => Promise<Joined>,
  ): Promise<Joined> {
    const { signal } = call.options;
    let release: Cancel | undefined;
    let wake: (() => void) | undefined;
    const leave = this.#joinMutex.acquire(name, untilMs, (granted) => {
      release = granted;
      wake?.();
    });
    try {
      if (release !== undefined) return await join(call);
      await new Promise<void>((resolve) => {
        wake = () => resolve();
        if (signal?.aborted === true) resolve();
        else signal?.addEventListener('abort', wake);
      });
      if (signal?.aborted === true) throw cancelled(signal, 'not_applied');
      return await join(call.restart());
    } finally {
      if (wake !== undefined) signal?.removeEventListener('abort', wake);
      leave();
      release?.();
    }
  }

  /** Returns the request if an earlier call has queued it. @throws HoldfastError if it cannot join */
  async #checkQueue(
    queue: LockQueue,
    request: LockRequest,
    waitMs: number,
    call: Call,
  ): Promise<QueuedRequest | undefined> {
    const earlier = queue.requests.find(({ id }) => id === request.id);
    if (earlier !== undefined) return earlier;
    if (waitMs === 0 && !queue.admits(request)) {
      if (request.lease !== undefined) await this.#leases.read(request.lease, call);
      throw lockBusy();
    }
    if (queue.requests.length >= LOCK_REQUESTS_MAX) throw queueFull();
    return undefined;
  }

  /** Takes back a request that has joined without a look at the queue, if that is full or has it from before its marker expired. */
  async #correctJoin(
    lock: Place,
    request: LockRequest,
    joined: Joined,
    queue: LockQueue,
    call: Call,
  ): Promise<Joined> {
    const ahead = queue.requests.filter(({ token }) => token < joined.token);
    const earlier = ahead.find(({ id }) => id === request.id);
    if (joined.previous === undefined || (earlier === undefined && ahead.length < LOCK_REQUESTS_MAX))
      return joined;
    await call.commit(draftRemoval(lock, joined.token).delete(toMarker(lock, request.id)));
    if (earlier === undefined) throw queueFull();
    return this.#resume(lock, request, earlier.token, call);
  }

  async #join(lock: Place, request: LockRequest, given: AcquireRequest, call: Call): Promise<Joined> {
    const { keyspace, ttlMs = LOCK_TTL_MS_DEFAULT } = given;
    const marker = toMarker(lock, request.id);
    const draft = new Draft().check(marker, false).otherwiseGet(marker);
    draft.get(toLastJoin(lock)).put(toLastJoin(lock), true, LAST_JOIN_MS);
    draft.put(marker, true, IDEMPOTENCY_BRIEF_WINDOW_MS).append(lock, request);
    if (request.lease === undefined) {
      draft.append(lockRecords(lock), { ttlMs } satisfies LeaseRecord);
    } else {
      const entries = [lockEntry(lock, request.id, await this.#directory.name(keyspace, call))];
      this.#leases.attach(
        draft,
        request.lease,
        entries,
        await this.#leases.prepare(request.lease, entries, call),
      );
    }
    const renewedMs = call.transport.clock.monotonicMs();
    const { succeeded, revision, results } = await call.commit(draft);
    if (succeeded) {
      const previous = results[0].found ? results[0].revision : 0;
      return {
        token: revision,
        lease: request.lease === undefined ? { ttlMs, renewedMs } : undefined,
        previous,
      };
    }
    if (!parseValue<boolean>(results[0].value)) throw lockNotHeld();
    return this.#resume(lock, request, results[0].revision, call);
  }

  /** Continues a request that an earlier call has begun. */
  async #resume(lock: Place, request: LockRequest, token: number, call: Call): Promise<Joined> {
    const stored = (await call.read<LockRequest>(toRow(lock, token)))?.value;
    if (stored === undefined) throw lockNotHeld();
    if ((['mode', 'permits', 'lease', 'value'] as const).some((name) => stored[name] !== request[name]))
      throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH', {
        detail: 'the request id belongs to a different request',
      });
    return { token, lease: request.lease === undefined ? await renewOwnLease(lock, token, call) : undefined };
  }

  /** @param known a state of the queue with the request; @param untilMs the end of the wait, by the monotonic clock */
  async #awaitGrant(
    lock: Place,
    token: number,
    known: LockQueue | undefined,
    {
      untilMs,
      keepsPlace,
      id,
    }: { readonly untilMs: number; readonly keepsPlace: boolean; readonly id: string },
    call: Call,
  ): Promise<void> {
    const { clock } = call.transport;
    const isDecided = (queue: LockQueue): boolean => queue.status(token) !== 'waiting';
    let queue = known ?? (this.#watching(lock) === undefined ? await readLockQueue(call, lock) : undefined);
    for (;;) {
      const status = queue?.status(token) ?? 'waiting';
      if (status === 'ended') throw lockNotHeld();
      if (status === 'held') return;
      const leftMs = untilMs - clock.monotonicMs();
      if (leftMs > 0) {
        queue = await this.#watch(lock, call).until(isDecided, leftMs, call);
        continue;
      }
      // The watch can lag, and shows nothing during an outage.
      queue = await readLockQueue(call.restart(), lock);
      if (isDecided(queue)) continue;
      if (keepsPlace) throw new HoldfastError('HF_LOCK_BUSY', { detail: STILL_QUEUED });
      if (await leave(lock, queue, { token, id }, call.restart())) throw lockBusy();
    }
  }

  /** Ends a request by its id. The marker comes first, so that an attempt to join that is still under way fails. */
  async #withdraw(lock: Place, id: string, call: Call): Promise<boolean> {
    await call.commit(new Draft().put(toMarker(lock, id), false, IDEMPOTENCY_BRIEF_WINDOW_MS));
    const request = (await readLockQueue(call, lock)).requests.find((queued) => queued.id === id);
    return request !== undefined && remove(lock, request.token, call);
  }

  #watching({ keyspace, key }: Place): LockWatch | undefined {
    return this.#watches.get(`${keyspace} ${key}`);
  }

  #watch(lock: Place, call: Call): LockWatch {
    const name = `${lock.keyspace} ${lock.key}`;
    const watch = this.#watching(lock) ?? new LockWatch(call, lock, () => this.#watches.delete(name));
    this.#watches.set(name, watch);
    return watch;
  }
}

/** Renews the own lease of a request after each third of its term, whatever else the request is waiting for. */
class LeaseRenewer {
  joined: Joined;
  readonly #lock: Place;
  readonly #call: Call;
  #cancel: Cancel | undefined;
  #renewal: Promise<void> | undefined;
  #isStopped = false;

  constructor(lock: Place, joined: Joined, call: Call) {
    this.joined = joined;
    this.#lock = lock;
    this.#call = call;
    this.#schedule(0);
  }

  /** Renews the lease if that is due. @throws HoldfastError `HF_LOCK_NOT_HELD`, and other errors of the renewal */
  async refresh(): Promise<Joined> {
    if (this.#dueInMs <= 0)
      await (this.#renewal ??= this.#renew().finally(() => (this.#renewal = undefined)));
    return this.joined;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  get #dueInMs(): number {
    const { renewedMs = 0, ttlMs = Number.POSITIVE_INFINITY } = this.joined.lease ?? {};
    return renewedMs + ttlMs / 3 - this.#call.transport.clock.monotonicMs();
  }

  async #renew(): Promise<void> {
    const { token } = this.joined;
    const lease = await renewOwnLease(this.#lock, token, this.#call.restart());
    if (this.joined.token === token) this.joined = { ...this.joined, lease };
  }

  /** The request learns from its lock that its lease has ended, so failures here only cause another attempt. */
  #schedule(pauseMs: number): void {
    if (this.#isStopped || this.joined.lease === undefined) return;
    this.#cancel = this.#call.transport.clock.schedule(Math.max(pauseMs, this.#dueInMs), () => {
      this.refresh().then(
        () => this.#schedule(1),
        () => this.#schedule(RENEWAL_RETRY_MS),
      );
    });
  }
}

/** A row that says for some minutes that a request has joined (`true`, at the revision of its token) or was withdrawn. */
function toMarker({ keyspace, key }: Place, requestId: string): Place {
  // Above the requests, which continue with U+0002, and outside of the scans of the lock.
  return { keyspace, key: `${key}\u0080${requestId}` };
}

/** A row that every request writes when it joins, so that its revision is the last token. No request id is empty. */
function toLastJoin(lock: Place): Place {
  return toMarker(lock, '');
}

/**
 * A state of the queue in which a request that has just joined holds the lock, if `read` proves that. A read from before the join does
 * so if it has seen the previous request: all requests that are ahead now were there, and their removal takes the lock from nobody.
 */
function inferQueue(
  read: LockQueue,
  request: LockRequest,
  { token, previous }: Joined,
): LockQueue | undefined {
  if (read.revision >= token) return read.status(token) === 'held' ? read : undefined;
  const isRecent = wallMsOfRevision(token) - wallMsOfRevision(read.revision) < LAST_JOIN_MS / 2;
  if (previous === undefined || previous > read.revision || !isRecent || !read.admits(request))
    return undefined;
  return new LockQueue([...read.requests, { ...request, token }], token);
}

function queueFull(): HoldfastError {
  return new HoldfastError('HF_QUOTA_EXCEEDED', {
    detail: `the lock has ${LOCK_REQUESTS_MAX} requests, which is the limit`,
  });
}

function draftRemoval(lock: Place, token: number): Draft {
  return new Draft().delete(toRow(lock, token)).delete(toRow(lockRecords(lock), token));
}

async function remove(lock: Place, token: number, call: Call, options?: WriteOptions): Promise<boolean> {
  return (await call.commit(draftRemoval(lock, token), options)).results[0].found;
}

/** Removes a request that waits, unless one before it has left in the meantime: then it may have been granted. */
async function leave(
  lock: Place,
  { requests }: LockQueue,
  { token, id }: Pick<QueuedRequest, 'token' | 'id'>,
  call: Call,
): Promise<boolean> {
  // Like a request that has found the lock busy without joining, it can be repeated.
  const draft = draftRemoval(lock, token).delete(toMarker(lock, id));
  for (const before of requests.slice(0, LOCK_REQUESTS_MAX))
    if (before.token < token) draft.check(toRow(lock, before.token), true);
  return (await call.commit(draft)).succeeded;
}

async function renewOwnLease(lock: Place, token: number, call: Call): Promise<OwnLease> {
  const renewedMs = call.transport.clock.monotonicMs();
  const ttlMs = await renewRecord(call, toRow(lockRecords(lock), token));
  if (ttlMs === undefined) throw lockNotHeld();
  return { ttlMs, renewedMs };
}

/** @throws HoldfastError `HF_BAD_REQUEST`, `HF_VALUE_TOO_LARGE` */
function toLockRequest(given: AcquireRequest, id: string, principal: string | undefined): LockRequest {
  const { mode = 'exclusive', permits, lease, ttlMs, waitMs = 0, value, holder } = given;
  checkRequestId(id);
  checkInteger('the wait', waitMs, 0, WAIT_MS_MAX);
  if (given.isElection === true && mode !== 'exclusive')
    throw badRequest('an election has one leader, and takes no mode');
  if ((mode === 'counting') !== (permits !== undefined))
    throw badRequest('the mode counting needs permits, and other modes take none');
  if (permits !== undefined) checkInteger('permits', permits, 1, LOCK_REQUESTS_MAX);
  if (lease !== undefined && ttlMs !== undefined)
    throw badRequest('a lease and a time to live exclude each other');
  if (lease !== undefined) checkInteger('the id of a lease', lease, 1);
  if (ttlMs !== undefined) checkTtl(ttlMs);
  if (value !== undefined) checkJson('the value', value, LOCK_VALUE_BYTES_MAX);
  if (holder !== undefined) checkName('the name of the holder', holder);
  return { id, mode, permits: mode === 'exclusive' ? 1 : permits, lease, value, holder, principal };
}

function checkRequestId(id: string): void {
  if (!/^[\w-]{1,64}$/.test(id))
    throw badRequest('a request id has 1 to 64 letters, digits, hyphens and underscores');
}

function lockBusy(): HoldfastError {
  return new HoldfastError('HF_LOCK_BUSY');
}

function lockNotHeld(): HoldfastError {
  return new HoldfastError('HF_LOCK_NOT_HELD');
}
