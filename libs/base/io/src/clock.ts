/** Cancels a task of {@link Clock.schedule}. Does nothing when the task has run or was cancelled. */
export type Cancel = () => void;

/**
 * The only source of time and of later tasks. Cores have no clock: their owner turns time into ticks (rule 2 of the
 * architecture). Compositions (`store`, `client`) have one.
 */
export interface Clock {
  /** Milliseconds since 1970-01-01 UTC. May jump in both directions, so it is not for durations. */
  wallMs(): number;
  /** Milliseconds since an arbitrary start, with fractions. Never decreases. May stop while the machine sleeps. */
  monotonicMs(): number;
  /** Runs `task` once, at least `delayMs` from now. */
  schedule(delayMs: number, task: () => void): Cancel;
  /**
   * Runs `task` at the end of this turn of the event loop, after the input that is ready now. Batches are closed there.
   */
  defer(task: () => void): void;
}

/** The clocks of a machine on which a node runs. */
export interface MachineClock extends Clock {
  /**
   * Milliseconds since the machine was started, sleep included, to about 10 ms. Costs a system call. Can equal {@link
   * monotonicMs} where that includes sleep.
   */
  uptimeMs(): number;
}

/** Resolves after at least `delayMs` on this clock. It cannot be cancelled. */
export function sleep(clock: Pick<Clock, 'schedule'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => void clock.schedule(delayMs, resolve));
}
