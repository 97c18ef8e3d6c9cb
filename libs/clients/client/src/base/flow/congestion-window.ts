import { FLOW_TARGET_MS, FLOW_WINDOW_BYTES } from '../limits.ts';

/**
 * How much a client may have in flight. It follows the latency of answers, as in LEDBAT (RFC 6817) and Swift (Kumar et al., SIGCOMM
 * 2020), so it shrinks long before the cluster has to refuse anything. Times are those of a monotonic clock, in milliseconds.
 */
export class CongestionWindow {
  readonly #targetMsMax: number;
  #bytes: number = FLOW_WINDOW_BYTES.initial;
  /** The latency that a smaller window would not reduce, such as that of a distant cluster. */
  #baseMs = 0;
  #decreasedAtMs = Number.NEGATIVE_INFINITY;

  /** @param targetMsMax limits the latency that is accepted from a cluster that is slow even at the smallest window */
  constructor(targetMsMax: number) {
    this.#targetMsMax = targetMsMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Call this only for calls that were sent while the window was in use. The others say nothing about its size. */
  answered(bytes: number, sentAtMs: number, nowMs: number): void {
    const latencyMs = nowMs - sentAtMs;
    this.#baseMs = Math.min(this.#baseMs, latencyMs);
    const targetMs = Math.min(Math.max(FLOW_TARGET_MS, 2 * this.#baseMs), this.#targetMsMax);
    if (latencyMs < targetMs)
      this.#bytes = Math.min(this.#bytes + bytes * (1 - latencyMs / targetMs), FLOW_WINDOW_BYTES.max);
    else if (sentAtMs < this.#decreasedAtMs) return;
    else if (this.#bytes === FLOW_WINDOW_BYTES.min) this.#baseMs = latencyMs;
    else this.#decrease(latencyMs < 2 * targetMs ? targetMs / latencyMs : 1 / 2, nowMs);
  }

  refused(sentAtMs: number, nowMs: number): void {
    if (sentAtMs >= this.#decreasedAtMs) this.#decrease(1 / 2, nowMs);
  }

  /** Forgets what was learned from earlier calls, which may have been cheaper than the next ones. */
  reset(): void {
    this.#bytes = FLOW_WINDOW_BYTES.initial;
    this.#baseMs = 0;
  }

  #decrease(factor: number, nowMs: number): void {
    this.#bytes = Math.max(this.#bytes * factor, FLOW_WINDOW_BYTES.min);
    this.#decreasedAtMs = nowMs;
  }
}
