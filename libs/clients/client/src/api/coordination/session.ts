import { type Coordination, wait } from '@holdfast/coordination';
import { type Cancel, type Clock, equalJitterMs, type Random } from '@holdfast/io';
import type { AbortSignalLike, Delivery } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { closedError } from '../../base/error-classification.ts';

/** The `AbortSignal` of the runtime, so that it can be passed to `fetch`. This library is compiled without its type. */
export type Signal = typeof globalThis extends { readonly AbortSignal: { readonly prototype: infer Own } }
  ? Own
  : AbortSignalLike;

export interface Controller {
  readonly signal: Signal;
  abort(reason: unknown): void;
}

declare const AbortController: new () => Controller;

/** One long poll, in milliseconds. Proxies commonly end a request that is silent for 30 or 60 seconds. */
export const POLL_MS = 20_000;
const RETRY_MS = { base: 50, cap: 2000 };

/** Something that a client keeps alive or waits for. A test cluster must know it when it skips time. @internal */
export type Activity =
  /** The id of a lease, or the token of a lock with a lease of its own. */
  | { readonly kind: 'lease'; readonly id: number }
  /** A message that a worker is processing. Its extensions ask for `extensionMs`, if that is set. */
  | {
      readonly kind: 'delivery';
      readonly delivery: Delivery;
      readonly visibilityMs: number;
      extensionMs?: number | undefined;
    }
  /** The application waits for a lock, which has a `requestId`, for messages, or for the start of a feed. */
  | { readonly kind: 'wait'; readonly hasEnd: boolean; readonly requestId?: string };

/** What the leases, locks and workers of one client share. */
export class Session {
  readonly coordination: Coordination;
  readonly clock: Clock;
  readonly random: Random;
  /** The default name of the holders of locks. */
  readonly holder: string | undefined;
  readonly activities: Set<Activity> = new Set();
  readonly #open = new Set<Controller>();
  #isClosed = false;

  constructor(coordination: Coordination, clock: Clock, random: Random, holder?: string) {
    this.holder = holder;
    this.coordination = coordination;
    this.clock = clock;
    this.random = random;
  }

  /** A controller that is also aborted with any of `parents`, and when the client closes. Abort it in the end, to free it. */
  createController(...parents: readonly (AbortSignalLike | undefined)[]): Controller {
    const inner = new AbortController();
    const unlisten: Cancel[] = [];
    const controller: Controller = {
      signal: inner.signal,
      abort: (reason) => {
        this.#open.delete(controller);
        for (const cancel of unlisten.splice(0)) cancel();
        inner.abort(reason);
      },
    };
    this.#open.add(controller);
    for (const parent of parents.filter((signal) => signal !== undefined)) {
      const abort = (): void => controller.abort(parent.reason);
      parent.addEventListener('abort', abort);
      unlisten.push(() => parent.removeEventListener('abort', abort));
    }
    const aborted = parents.find((parent) => parent?.aborted === true);
    if (aborted !== undefined || this.#isClosed) controller.abort(aborted?.reason ?? closedError());
    return controller;
  }

  /** Lists an activity until its work has ended. */
  async during<R>(activity: Activity, work: () => Promise<R>): Promise<R> {
    this.activities.add(activity);
    try {
      return await work();
    } finally {
      this.activities.delete(activity);
    }
  }

  /**
   * Waits before a request is sent again.
   * @throws the error itself if another attempt would not help; HoldfastError `HF_CANCELLED`
   */
  async backOff(error: unknown, failures: number, signal: AbortSignalLike): Promise<void> {
    if (!isTransient(error)) throw error;
    await wait(
      this.clock,
      Math.max(error.retryAfterMs ?? 0, equalJitterMs(RETRY_MS, failures, this.random)),
      signal,
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const controller of this.#open) controller.abort(closedError());
  }
}

export function isTransient(error: unknown): error is HoldfastError {
  return error instanceof HoldfastError && (error.retryable || error.outcome === 'unknown');
}
