import { asError } from './assert.ts';
import type { Cancel, Clock } from './clock.ts';

export interface PeriodicTaskOptions {
  readonly clock: Pick<Clock, 'schedule'>;
  /**
   * The time from the end of one run to the start of the next, in milliseconds. A function is called before each pause, with the number
   * of consecutive runs that have failed.
   */
  readonly intervalMs: number | ((failures: number) => number);
  /** A run lasts until its promise settles. */
  readonly run: () => Promise<unknown> | void;
  /** Receives the error of a run, unless the task was closed. Without it, an error is an unhandled rejection. */
  readonly failed?: (error: Error) => void;
}

/** Repeats background work from its start until it is closed. Runs never overlap, and a failed run does not end the task. */
export class PeriodicTask {
  readonly #options: PeriodicTaskOptions;
  #cancelTimer: Cancel | undefined;
  #failures = 0;
  #isRunning = false;
  #isWoken = false;
  #isClosed = false;

  constructor(options: PeriodicTaskOptions) {
    this.#options = options;
  }

  /** A long run checks this between its steps. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Schedules the first run after `delayMs`, which defaults to the interval. */
  start(delayMs?: number): this {
    this.#schedule(delayMs);
    return this;
  }

  /** Like {@link start}, but the first run begins before this method returns. */
  startNow(): this {
    if (!this.#isClosed) void this.#run();
    return this;
  }

  /** Ends the current pause. A run in progress may have missed the reason, so it is followed by another at once, unless it fails. */
  wake(): void {
    if (this.#isRunning) this.#isWoken = true;
    else this.#schedule(0);
  }

  /** Prevents further runs. A run in progress is neither interrupted nor awaited. */
  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  #schedule(delayMs: number | undefined): void {
    if (this.#isClosed) return;
    const { clock, intervalMs } = this.#options;
    this.#cancelTimer?.();
    this.#cancelTimer = clock.schedule(
      delayMs ?? (typeof intervalMs === 'number' ? intervalMs : intervalMs(this.#failures)),
      () => void this.#run(),
    );
  }

  async #run(): Promise<void> {
    const { run, failed } = this.#options;
    this.#isRunning = true;
    this.#isWoken = false;
    try {
      const running = run();
      if (running !== undefined) await running;
      this.#failures = 0;
    } catch (error) {
      this.#failures++;
      if (failed === undefined) throw error;
      if (!this.#isClosed) failed(asError(error));
    } finally {
      this.#isRunning = false;
      this.#schedule(this.#isWoken && this.#failures === 0 ? 0 : undefined);
    }
  }
}
