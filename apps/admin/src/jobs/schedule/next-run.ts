import { Cron } from '@holdfast/coordination';

/** The times of a schedule: a cron expression in a time zone, or an interval in milliseconds. */
export type Timing = { readonly cron: string; readonly timeZone: string } | { readonly everyMs: number };

/**
 * The first time after `afterMs`. {@link Cron} has the rules for changes of the clocks.
 *
 * @throws Error for an invalid expression or time zone, or when there is no next time
 */
export function nextRunMs(timing: Timing, afterMs: number): number {
  if ('everyMs' in timing) return afterMs + timing.everyMs;
  return new Cron(timing.cron, timing.timeZone).next(afterMs);
}
