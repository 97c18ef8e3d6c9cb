import { SharedPlaces } from '@holdfast/catalog';
import type { RequestOptions } from '@holdfast/coordination';
import { HoldfastError } from '@holdfast/wire';
import type { BeforeApplicationShutdown } from '@nestjs/common';
import type { CoordinationExchange } from './coordination-exchange.ts';

/** Requests of one gateway that wait for a lock, a leader or a message. Further ones are rejected with `HF_OVERLOADED`. */
const WAITS_MAX = 10_000;
const RETRY_AFTER_MS = 1000;

/** The long polls of a gateway. Each counts as a watch of its caller. */
export class Waits implements BeforeApplicationShutdown {
  readonly #open = new Map<AbortController, Promise<unknown>>();
  readonly #places = new SharedPlaces(WAITS_MAX);
  #isDraining = false;

  /**
   * Runs a request that waits for up to `waitMs`. It is cancelled when its connection closes, its token is revoked, or the gateway
   * shuts down.
   *
   * @throws HoldfastError `HF_QUOTA_EXCEEDED`, `HF_OVERLOADED`, `HF_UNAVAILABLE`; the errors of `wait`
   */
  async run<T>(
    exchange: CoordinationExchange,
    waitMs: number | undefined,
    wait: (options: RequestOptions) => Promise<T>,
  ): Promise<T> {
    const options = exchange.options();
    if (waitMs === undefined || waitMs === 0) return wait(options);
    const { context, request, reply } = exchange;
    if (this.#isDraining) throw draining();
    const { owner } = context.caller;
    if (!this.#places.hasPlaceFor(owner))
      throw new HoldfastError('HF_OVERLOADED', {
        retryAfterMs: RETRY_AFTER_MS,
        detail: 'too many waiting requests',
      });
    context.throwIfEnded();
    context.releaseSlot?.();
    reply.isLongPoll = true;
    const { budget } = context.caller;
    budget?.openWatch();
    const abort = new AbortController();
    const leave = (): void => abort.abort(new HoldfastError('HF_CANCELLED'));
    reply.raw.once('close', leave);
    context.onEnd((error) => abort.abort(error));
    try {
      const waiting = wait({ ...options, signal: abort.signal });
      this.#open.set(abort, waiting);
      this.#places.take(abort, owner);
      return await waiting;
    } catch (error) {
      if (!abort.signal.aborted || !(error instanceof HoldfastError) || error.code !== 'HF_CANCELLED')
        throw error;
      const { code, detail } = abort.signal.reason as HoldfastError;
      throw new HoldfastError(code, { ...(detail !== undefined && { detail }), outcome: error.outcome });
    } finally {
      this.#open.delete(abort);
      this.#places.release(abort);
      reply.raw.off('close', leave);
      budget?.closeWatch();
      // An idle connection would delay the shutdown.
      if (this.#isDraining && request.raw.httpVersionMajor === 1) void reply.header('connection', 'close');
    }
  }

  /** Ends every wait, and lets it leave the queue of its lock. Callers continue at another gateway. */
  async beforeApplicationShutdown(): Promise<void> {
    this.#isDraining = true;
    for (const abort of this.#open.keys()) abort.abort(draining());
    await Promise.allSettled(this.#open.values());
  }
}

function draining(): HoldfastError {
  return new HoldfastError('HF_UNAVAILABLE', { detail: 'draining', outcome: 'not_applied' });
}
