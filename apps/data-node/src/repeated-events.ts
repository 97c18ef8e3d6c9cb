import { LruMap } from '@holdfast/io';

/** Shortest interval between two log lines about the same event, in milliseconds. */
const INTERVAL_MS = 60_000;
/** Events that are remembered. */
const EVENTS_MAX = 1000;

/**
 * Keeps the log readable when an event repeats every second, such as the connections of a client with a wrong token. The
 * metrics count each one.
 */
export class RepeatedEvents {
  readonly #events = new LruMap<string, { sinceMs: number; omitted: number }>(EVENTS_MAX);

  /** Returns the number of equal events without a line since the last one; undefined when this one gets none, either. */
  omitted(event: string, nowMs: number): number | undefined {
    const known = this.#events.get(event);
    if (known !== undefined && nowMs - known.sinceMs < INTERVAL_MS) {
      known.omitted++;
      return undefined;
    }
    this.#events.set(event, { sinceMs: nowMs, omitted: 0 });
    return known?.omitted ?? 0;
  }
}
