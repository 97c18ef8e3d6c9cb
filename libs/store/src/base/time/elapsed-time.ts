import type { MachineClock } from '@holdfast/io';

/** Resolution of the uptime, with a margin. Milliseconds. */
const RESOLUTION_MS = 25;
/** A pair of readings that takes longer was interrupted. Milliseconds. */
const READING_MS_MAX = 5;
const READINGS_MAX = 3;
/** After a longer pause, the monotonic clock is compared with the uptime. Milliseconds. */
const SILENCE_MS = 500;

type Clocks = Pick<MachineClock, 'monotonicMs' | 'uptimeMs' | 'wallMs'>;

/**
 * Elapsed milliseconds, independent of clock settings. Uses the monotonic clock, which is cheap, and compares it with
 * the uptime of the machine: the monotonic clock can stop while the machine sleeps, and jumps for a process under a
 * faked clock.
 */
export class ElapsedTime {
  readonly #clock: Clocks;
  /** The correct difference between uptime and monotonic time. */
  readonly #distanceMs: number;
  /** Time that the monotonic clock has missed. */
  #lostMs = 0;
  #polledMs: number;
  /** Wall clock minus monotonic time at the last poll. */
  #wallMs: number;

  constructor(clock: Clocks) {
    this.#clock = clock;
    this.#polledMs = clock.monotonicMs();
    this.#wallMs = clock.wallMs() - this.#polledMs;
    this.#distanceMs = this.#difference().ms;
  }

  /** Since an arbitrary start. Fractions allowed. */
  nowMs(): number {
    const monotonicMs = this.#clock.monotonicMs();
    const silenceMs = monotonicMs - this.#polledMs;
    if (silenceMs > SILENCE_MS || silenceMs < 0) this.poll();
    return monotonicMs + this.#lostMs;
  }

  /**
   * Compares the monotonic clock with the uptime. Called regularly, because a machine does not report that it has
   * slept.
   */
  poll(): void {
    this.#polledMs = this.#clock.monotonicMs();
    this.#wallMs = this.#clock.wallMs() - this.#polledMs;
    const { ms, errorMs } = this.#difference();
    const lostMs = ms - this.#distanceMs;
    if (Math.abs(lostMs - this.#lostMs) > RESOLUTION_MS + errorMs) this.#lostMs = lostMs;
  }

  /**
   * Like {@link poll}, if the wall clock has moved against the monotonic clock, as it does when the machine sleeps. On Linux,
   * reading the uptime takes 60 µs, since libuv reads a file for it.
   */
  checkAfterSleep(): void {
    const wallMs = this.#clock.wallMs() - this.#clock.monotonicMs();
    if (Math.abs(wallMs - this.#wallMs) > RESOLUTION_MS) this.poll();
  }

  /** Uptime minus monotonic time. The process can be interrupted between the two readings, so the fastest pair counts. */
  #difference(): { readonly ms: number; readonly errorMs: number } {
    let best = { ms: 0, errorMs: Number.POSITIVE_INFINITY };
    for (let i = 0; i < READINGS_MAX && best.errorMs > READING_MS_MAX; i++) {
      const beginMs = this.#clock.monotonicMs();
      const ms = this.#clock.uptimeMs() - beginMs;
      const errorMs = Math.abs(this.#clock.monotonicMs() - beginMs);
      if (errorMs < best.errorMs) best = { ms, errorMs };
    }
    return best;
  }
}
