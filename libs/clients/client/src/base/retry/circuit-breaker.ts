import { type Random, type BackoffRange, equalJitterMs } from '@holdfast/io';

/** `open` blocks all requests; `half-open` allows one probe, which determines the next state. */
export type CircuitState = 'closed' | 'open' | 'half-open';

export interface CircuitBreakerOptions {
  /** Consecutive failures that open the circuit. */
  readonly failuresMax: number;
  /** How long it stays open; doubles with each opening until a success. */
  readonly openMs: BackoffRange;
  /** A probe without a result is dropped after this many milliseconds. */
  readonly probeMs: number;
}

/**
 * Stops requests to a failing node, and detects its recovery with single probes. Pure: the time is a parameter, in
 * milliseconds of a monotonic clock.
 */
export class CircuitBreaker {
  readonly #options: CircuitBreakerOptions;
  readonly #random: Random;
  #failures = 0;
  #openings = 0;
  #open = false;
  #openUntilMs = 0;
  #probeUntilMs = 0;

  constructor(options: CircuitBreakerOptions, random: Random) {
    this.#options = options;
    this.#random = random;
  }

  /** True when all requests are allowed. The usual case, which needs no time. */
  get closed(): boolean {
    return !this.#open;
  }

  state(nowMs: number): CircuitState {
    if (!this.#open) return 'closed';
    return nowMs < this.#openUntilMs ? 'open' : 'half-open';
  }

  /** Whether {@link allow} would return true, without starting the probe. */
  wouldAllow(nowMs: number): boolean {
    return !this.#open || (nowMs >= this.#openUntilMs && nowMs >= this.#probeUntilMs);
  }

  /**
   * Whether a request can be sent now. In the half-open state, `true` starts the only probe: the caller sends it and
   * reports the result.
   */
  allow(nowMs: number): boolean {
    if (!this.wouldAllow(nowMs)) return false;
    if (this.#open) this.#probeUntilMs = nowMs + this.#options.probeMs;
    return true;
  }

  /** The node has responded. */
  succeeded(): void {
    this.#failures = 0;
    this.#openings = 0;
    this.#open = false;
  }

  /** One failure. `opens`: open the circuit at once, for example after a lost connection. */
  failed(nowMs: number, opens: boolean): void {
    this.#failures++;
    if (!opens && !this.#open && this.#failures < this.#options.failuresMax) return;
    this.#open = true;
    this.#openUntilMs = nowMs + equalJitterMs(this.#options.openMs, this.#openings, this.#random);
    this.#probeUntilMs = 0;
    this.#openings++;
  }

  /** Another response shows that the node is alive: the next probe can start at once. */
  hinted(nowMs: number): void {
    if (this.#openUntilMs > nowMs) this.#openUntilMs = nowMs;
  }
}
