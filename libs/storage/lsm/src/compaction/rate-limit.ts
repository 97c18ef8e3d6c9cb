import { type Clock, sleep } from '@holdfast/io';

/** A limit of bytes per second for all background writes that share it. */
export interface RateLimit {
  /**
   * Counts work that takes `costMs` at the limit.
   * @returns milliseconds until the limit allows more; 0 or less: now.
   */
  spend(costMs: number): number;
}

/** Unused time that can be caught up. */
export const RATE_BURST_MS = 100;
/** Longest wait between two checks whether the job was cancelled. */
const WAIT_MS_MAX = 100;

/** A limit for the work of one thread. */
export class LocalRateLimit implements RateLimit {
  readonly #clock: Clock;
  #dueMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#dueMs = clock.monotonicMs();
  }

  spend(costMs: number): number {
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs = Math.max(this.#dueMs, nowMs - RATE_BURST_MS) + costMs;
    return this.#dueMs - nowMs;
  }
}

/** Counts each chunk of a job, and returns a promise when the job has to wait. */
export function turnQueue(
  clock: Clock,
  limit: RateLimit,
  bytesPerSecond: number,
  checkCancelled: () => void,
): (bytes: number) => Promise<void> | undefined {
  const waitUntil = async (dueMs: number): Promise<void> => {
    for (let leftMs = dueMs - clock.monotonicMs(); leftMs >= 1; leftMs = dueMs - clock.monotonicMs()) {
      const sliceMs = Math.min(leftMs, WAIT_MS_MAX);
      await sleep(clock, sliceMs);
      checkCancelled();
    }
  };
  return (bytes) => {
    if (bytesPerSecond === 0) return undefined;
    const waitMs = limit.spend((bytes * 1_000) / bytesPerSecond);
    return waitMs < 1 ? undefined : waitUntil(clock.monotonicMs() + waitMs);
  };
}
