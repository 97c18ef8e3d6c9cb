import { hrtime } from 'node:process';
import { shareable, type Shareable } from '@holdfast/io';
import { SharedMutex } from './shared-mutex.ts';

/** More than any critical section takes. A thread that cannot have the lock by then goes on without a limit. */
const LOCK_MS_MAX = 10;
/** Pause after that: if a thread ended while it held the lock, every further wait would be in vain. */
const PAUSE_MS = 1_000;
const DUE_OFFSET = 8;

/** Memory of one limit. */
export function allocateRateLimit(): Shareable<SharedArrayBuffer> {
  const memory = shareable(new SharedArrayBuffer(16));
  // The clock may start with the machine: a due time of 0 would deny a burst to the first work after that.
  new Float64Array(memory, DUE_OFFSET, 1)[0] = -Infinity;
  return memory;
}

/**
 * One rate limit for the work of several threads: a virtual schedule (GCRA, ITU-T I.371) under a {@link SharedMutex}.
 *
 *     0  lock  i32
 *     8  due   f64  when the work counted so far is over at the limit: ms of the monotonic clock of the process
 */
export class SharedRateLimit {
  readonly #mutex: SharedMutex;
  readonly #due: Float64Array;
  readonly #burstMs: number;
  readonly #lockMsMax: number;
  readonly #monotonicMs: () => number;
  #pausedUntilMs = -Infinity;

  /**
   * @param burstMs unused time that can be caught up.
   * @param lockMsMax how long work waits for the lock before it goes on uncounted.
   * @param monotonicMs a clock that is the same in all threads.
   */
  constructor(
    memory: Shareable<SharedArrayBuffer>,
    burstMs: number,
    lockMsMax = LOCK_MS_MAX,
    monotonicMs = processMs,
  ) {
    this.#mutex = new SharedMutex(memory);
    this.#due = new Float64Array(memory, DUE_OFFSET, 1);
    this.#burstMs = burstMs;
    this.#lockMsMax = lockMsMax;
    this.#monotonicMs = monotonicMs;
  }

  /**
   * Counts work that takes `costMs` at the limit.
   * @returns milliseconds until the limit allows more; 0 or less: now.
   */
  spend(costMs: number): number {
    if (this.#monotonicMs() < this.#pausedUntilMs) return 0;
    let waitMs = 0;
    const isCounted = this.#mutex.run(() => {
      const nowMs = this.#monotonicMs();
      // Relative to now: a sum with the clock's reading is rounded, and would let work that just fits the burst wait.
      waitMs = Math.max(this.#due[0]! - nowMs, -this.#burstMs) + costMs;
      this.#due[0] = nowMs + waitMs;
    }, this.#lockMsMax);
    if (!isCounted) this.#pausedUntilMs = this.#monotonicMs() + PAUSE_MS;
    return waitMs;
  }
}

/** `performance.now` starts at 0 in each thread; this clock is the same in all of them. */
function processMs(): number {
  const [seconds, nanoseconds] = hrtime();
  return seconds * 1_000 + nanoseconds / 1e6;
}
