import type { Clock } from '@holdfast/io';

/** A worker receives ahead while its handlers take less than this on average, in milliseconds. Otherwise a round trip hardly matters. */
const QUICK_HANDLER_MS = 100;
/** Messages that were received ahead go back to their queue after this many milliseconds, so that another worker can take them. */
const PREFETCHED_MS_MAX = 1000;
/** The weight of the last duration in their moving average. */
const SMOOTHING = 1 / 8;

/** Limits the handlers of a worker, and lets the messages that were received ahead wait for one, in order. */
export class HandlerSlots {
  readonly #clock: Clock;
  readonly #concurrency: number;
  readonly #prefetch: number;
  /** Each function ends the wait of a message, and returns whether it has taken the slot. */
  readonly #waiting = new Set<(isOffered: boolean) => boolean>();
  #running = 0;
  /** Undefined until a handler has ended, and again after a message has waited in vain. */
  #averageMs: number | undefined;
  #isStopped = false;

  constructor(clock: Clock, concurrency: number, prefetch: number) {
    this.#clock = clock;
    this.#concurrency = concurrency;
    this.#prefetch = prefetch;
  }

  /** The number of further messages that the worker should receive now. It can be negative. */
  get demand(): number {
    const isQuick = this.#averageMs !== undefined && this.#averageMs < QUICK_HANDLER_MS;
    return this.#concurrency + (isQuick ? this.#prefetch : 0) - this.#running - this.#waiting.size;
  }

  /**
   * Whether the message has a slot, which {@link release} must free. Otherwise it must go back to its queue.
   *
   * @param isValid whether its delivery still lasts after a wait. If not, another worker may be processing its group
   */
  acquire(isValid: () => boolean): boolean | Promise<boolean> {
    if (this.#running < this.#concurrency) {
      this.#running++;
      return true;
    }
    if (this.#isStopped) return false;
    return new Promise((resolve) => {
      const cancel = this.#clock.schedule(PREFETCHED_MS_MAX, () => this.#refuseWaiting());
      this.#waiting.add((isOffered) => {
        const hasSlot = isOffered && isValid();
        cancel();
        resolve(hasSlot);
        return hasSlot;
      });
    });
  }

  /** @param elapsedMs the duration of the handler */
  release(elapsedMs: number): void {
    this.#averageMs = SMOOTHING * elapsedMs + (1 - SMOOTHING) * (this.#averageMs ?? elapsedMs);
    for (const decide of this.#waiting) {
      this.#waiting.delete(decide);
      if (decide(true)) return;
    }
    this.#running--;
  }

  /** No message waits for a slot any more. */
  stop(): void {
    this.#isStopped = true;
    this.#refuseWaiting();
  }

  #refuseWaiting(): void {
    this.#averageMs = undefined;
    for (const decide of this.#waiting) decide(false);
    this.#waiting.clear();
  }
}
