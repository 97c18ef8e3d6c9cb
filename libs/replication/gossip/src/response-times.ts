/** Answers that are remembered. */
const WINDOW = 200;
/** Assumed before there are answers, in milliseconds. */
const FIRST_MS = 100;
/** A steadier network counts as this unsteady, in milliseconds. */
const DEVIATION_MS_MIN = 50;

/**
 * The phi accrual failure detector (Hayashibara et al. 2004) for answers to probes: how unusual a silence is, compared
 * with the answers so far. A slow network thereby raises its own time-outs. The original measures the interval between
 * heartbeats, which SWIM does not have: with many members, each one is probed rarely.
 */
export class ResponseTimes {
  readonly #window: number[] = [FIRST_MS];
  #next = 0;

  add(elapsedMs: number): void {
    this.#window[this.#next] = elapsedMs;
    this.#next = (this.#next + 1) % WINDOW;
  }

  /**
   * -log10 of the probability that an answer takes longer than this: 1 means that one in ten does, 8 one in 10^8.
   * Assumes a normal distribution, with the logistic approximation of its tail (Bowling et al. 2009).
   */
  phi(elapsedMs: number): number {
    const count = this.#window.length;
    const mean = this.#window.reduce((sum, ms) => sum + ms, 0) / count;
    const variance = this.#window.reduce((sum, ms) => sum + (ms - mean) ** 2, 0) / count;
    const distance = (elapsedMs - mean) / Math.max(DEVIATION_MS_MIN, Math.sqrt(variance));
    const exponent = distance * (1.5976 + 0.070566 * distance * distance);
    // log10(1 + e^x), which is x / ln 10 where e^x would overflow.
    return exponent > 30 ? exponent / Math.LN10 : Math.log10(1 + Math.exp(exponent));
  }
}
