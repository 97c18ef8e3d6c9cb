import { type Clock, sleep } from '@holdfast/io';

/** A node that applies more entries per second than this has other work than exports. */
const BUSY_ENTRIES_PER_S = 100;
/** A busy node pauses for this multiple of the duration of a page, so exports take a fifth of its time. */
const REST_SHARE = 4;
/** In milliseconds. Even a very busy node exports some megabytes per second. */
const REST_MS_MAX = 200;

/** Slows exports down while clients write, so that a backup costs them little. Without other work, there is no limit. */
export class ExportPace {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'schedule'>;
  readonly #entriesApplied: () => number;
  #entries = 0;
  #polledMs = Number.NEGATIVE_INFINITY;
  #pauseUntilMs = Number.NEGATIVE_INFINITY;

  /** @param entriesApplied by this node, over all ranges; only grows */
  constructor(clock: Pick<Clock, 'monotonicMs' | 'schedule'>, entriesApplied: () => number) {
    this.#clock = clock;
    this.#entriesApplied = entriesApplied;
  }

  /** Exports a page when the pause after the previous one is over. */
  async run(page: () => Promise<void>): Promise<void> {
    const pauseMs = this.#pauseUntilMs - this.#clock.monotonicMs();
    if (pauseMs > 0) await sleep(this.#clock, pauseMs);
    const sinceMs = this.#clock.monotonicMs();
    try {
      await page();
    } finally {
      const nowMs = this.#clock.monotonicMs();
      if (this.#isBusy(nowMs)) {
        this.#pauseUntilMs = nowMs + Math.min(REST_MS_MAX, REST_SHARE * (nowMs - sinceMs));
      }
    }
  }

  /** Since the last page. */
  #isBusy(nowMs: number): boolean {
    const entries = this.#entriesApplied();
    const perSecond = ((entries - this.#entries) * 1000) / Math.max(1, nowMs - this.#polledMs);
    this.#entries = entries;
    this.#polledMs = nowMs;
    return perSecond > BUSY_ENTRIES_PER_S;
  }
}
