import { type AcquireRequest, LOCK_TTL_MS_DEFAULT, type LockMode, wait } from '@holdfast/coordination';
import { randomHex } from '@holdfast/io';
import type { AbortSignalLike, CallOptions, Fence, LockName } from '@holdfast/transport';
import { hasCode, HoldfastError } from '@holdfast/wire';
import { LOCK } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import { KeepAlive } from './keep-alive.ts';
import type { Lease } from './lease.ts';
import { type Controller, isTransient, POLL_MS, type Session, type Signal } from './session.ts';

/** The keyspace of a lock, an election, a queue or a rate limit. Rights on key prefixes apply to their names. */
export interface KeyspaceOption {
  /** A strong keyspace. Default `default`. */
  readonly keyspace?: string | undefined;
}

export interface HoldOptions {
  /** How long the lock outlasts a holder that has crashed, in milliseconds: 500 to a day. Default 10,000. Not with `lease`. */
  readonly ttlMs?: number | undefined;
  /** The lock ends with this lease, and needs no renewals of its own. */
  readonly lease?: Lease | undefined;
  /** The name under which operators see this holder, up to 255 bytes. Default in Node.js: `host:pid`. */
  readonly holder?: string | undefined;
  /** Longest wait in milliseconds, after which the call fails with `HF_LOCK_BUSY`. Default: until `signal` is aborted. */
  readonly waitMs?: number | undefined;
  /** Of each request, in milliseconds. Those that fail for a transient reason are repeated during the wait. */
  readonly deadlineMs?: number | undefined;
  /** Ends the wait with `HF_CANCELLED`. It has no effect on a lock that was granted. */
  readonly signal?: AbortSignalLike | undefined;
}

export interface LockOptions extends HoldOptions, KeyspaceOption {
  /** Default `exclusive`. Any number of `shared` holders exclude the other modes; `counting` admits `permits` holders. */
  readonly mode?: LockMode | undefined;
  readonly permits?: number | undefined;
}

/** A granted lock, or the leadership of an election. Pass it as the `fence` of writes and transactions. */
export class Lock implements Fence, AsyncDisposable {
  static {
    checkMethods(this.prototype, LOCK);
  }

  readonly keyspace: string;
  readonly name: string;
  readonly isElection: boolean;
  /** The fencing token, which is greater than that of every earlier grant. Other systems can use it to refuse an old holder. */
  readonly token: number;
  readonly #session: Session;
  readonly #lease: Lease | undefined;
  readonly #hold: Pick<KeepAlive, 'signal' | 'stop'>;

  /** @internal */
  constructor(
    session: Session,
    fence: Fence & { readonly keyspace: string },
    term: Lease | { readonly ttlMs: number; readonly endsAtMs: number },
  ) {
    this.keyspace = fence.keyspace;
    this.name = fence.name;
    this.isElection = fence.isElection ?? false;
    this.token = fence.token;
    this.#session = session;
    if ('endsAtMs' in term) {
      const renew = (options: CallOptions): Promise<unknown> =>
        session.coordination.renewLock(fence, options);
      const of = { kind: 'lease', id: fence.token } as const;
      this.#hold = new KeepAlive(session, { ...term, of, code: 'HF_LOCK_NOT_HELD', renew });
    } else {
      const controller = session.createController(term.signal);
      this.#lease = term;
      this.#hold = {
        // Reading the signal of the lease checks its clock.
        get signal() {
          if (term.signal.aborted) controller.abort(term.signal.reason);
          return controller.signal;
        },
        stop: (reason) => controller.abort(reason),
      };
      abortWhenReleased(session, fence, term.ttlMs / 3, controller).catch(() => undefined);
    }
  }

  /**
   * Aborted before any other process can be granted the lock, even if the cluster is unreachable. That cannot stop a process that is
   * paused, or a request that it has sent already: fence the writes.
   */
  get signal(): Signal {
    return this.#hold.signal;
  }

  /**
   * Aborts {@link signal}, and hands the lock to the next waiter. If the call fails, the lock is still released: by its expiry, or
   * by further attempts while its lease lasts.
   */
  async release(options: CallOptions = {}): Promise<void> {
    this.#hold.stop(new HoldfastError('HF_LOCK_NOT_HELD', { detail: 'the lock was released' }));
    const { keyspace, name, isElection, token } = this;
    await release(this.#session, { keyspace, name, isElection, token }, this.#lease, options);
  }

  /** Like {@link release}, but does not fail. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => undefined);
  }
}

/** The renewals of a lease do not show that someone else has released one of its locks. */
async function abortWhenReleased(
  session: Session,
  { token, ...lock }: Fence,
  intervalMs: number,
  controller: Controller,
): Promise<void> {
  const { signal } = controller;
  for (;;) {
    await wait(session.clock, intervalMs, signal);
    try {
      if (
        !(await session.coordination.inspectLock(lock, { signal })).holders.some(
          (holder) => holder.token === token,
        )
      )
        throw new HoldfastError('HF_LOCK_NOT_HELD');
    } catch (error) {
      if (!isTransient(error)) controller.abort(error);
    }
  }
}

/** Waits for a lock with long polls. They share a request id, so the request keeps its place between them. */
export async function acquire(
  session: Session,
  request: Pick<AcquireRequest, 'name' | 'isElection' | 'mode' | 'permits' | 'value'> & {
    readonly keyspace: string;
  },
  { ttlMs, lease, holder, waitMs = Number.POSITIVE_INFINITY, deadlineMs, signal: given }: HoldOptions,
): Promise<Lock> {
  const { clock, coordination, random } = session;
  const { keyspace, name, isElection } = request;
  const untilMs = clock.monotonicMs() + waitMs;
  const controller = session.createController(given, lease?.signal);
  const { signal } = controller;
  let requestId = randomHex(random, 32);
  let mayBeQueued = false;
  let defaultHolder = holder === undefined ? session.holder : undefined;
  try {
    for (let failures = 0; ;) {
      const sentMs = clock.monotonicMs();
      const pollMs = Math.ceil(Math.min(POLL_MS, Math.max(0, untilMs - sentMs)));
      try {
        const poll = {
          ...request,
          ttlMs,
          lease: lease?.id,
          waitMs: pollMs,
          requestId,
          holder: holder ?? defaultHolder,
        };
        const { token, validForMs = 0 } = await session.during(
          { kind: 'wait', hasEnd: Number.isFinite(waitMs), requestId },
          () => coordination.acquire(poll, { deadlineMs, signal }),
        );
        const term = lease ?? { ttlMs: ttlMs ?? LOCK_TTL_MS_DEFAULT, endsAtMs: sentMs + validForMs };
        const lock = new Lock(session, { keyspace, name, isElection, token }, term);
        if (!lock.signal.aborted) return lock;
        // The response has taken too long. A repetition renews the grant, or finds that it has ended.
        throw new HoldfastError('HF_TIMEOUT', {
          detail: 'the grant has arrived too late',
          outcome: 'unknown',
        });
      } catch (error) {
        // During a rolling upgrade, a gateway of 0.1.0 refuses the member.
        if (
          defaultHolder !== undefined &&
          hasCode(error, 'HF_BAD_REQUEST') &&
          /\bholder\b/.test(error.message)
        ) {
          defaultHolder = undefined;
          continue;
        }
        const hasEnded = hasCode(error, 'HF_LOCK_NOT_HELD');
        const isBusy = hasCode(error, 'HF_LOCK_BUSY');
        if (hasEnded) requestId = randomHex(random, 32);
        mayBeQueued = isBusy
          ? pollMs > 0
          : !hasEnded && (mayBeQueued || signal.aborted || isTransient(error));
        // The refusal of a poll says that the request stays in the queue, but it is withdrawn below.
        if (clock.monotonicMs() >= untilMs)
          throw hasEnded || isBusy ? new HoldfastError('HF_LOCK_BUSY', { cause: error }) : error;
        if (isBusy) failures = 0;
        else if (!hasEnded) await session.backOff(error, failures++, signal);
      }
    }
  } catch (error) {
    if (mayBeQueued)
      await release(session, { keyspace, name, isElection, requestId }, lease, { deadlineMs }).catch(
        () => undefined,
      );
    throw lease?.signal.aborted === true ? lease.signal.reason : error;
  } finally {
    controller.abort(null);
  }
}

/** A request with its own lease expires if this fails. One with a renewed lease would stay, so the attempts continue. */
async function release(
  session: Session,
  request: LockName & { readonly token?: number; readonly requestId?: string },
  lease: Lease | undefined,
  options: CallOptions,
): Promise<void> {
  const retry = async (first: unknown, signal: Signal): Promise<void> => {
    for (let [error, failures] = [first, 0]; error !== undefined; failures++) {
      await session.backOff(
        hasCode(error, 'HF_CANCELLED') ? new HoldfastError('HF_UNAVAILABLE') : error,
        failures,
        signal,
      );
      error = await session.coordination.release(request).then(
        () => undefined,
        (next: unknown) => next,
      );
    }
  };
  try {
    await session.coordination.release(request, options);
  } catch (error) {
    if (lease !== undefined) retry(error, lease.signal).catch(() => undefined);
    throw error;
  }
}
