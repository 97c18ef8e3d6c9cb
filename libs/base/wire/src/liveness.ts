/** When a connection is pinged, and when it counts as dead. Milliseconds; absent = never. */
export interface LivenessLimits {
  /** Silence after which a peer that owes a response is probed with a ping. */
  readonly silenceInFlightMs?: number;
  /** Silence after which an idle peer is probed. */
  readonly silenceIdleMs?: number;
  /** Silence after a probe: the peer is dead. */
  readonly pingTimeoutMs?: number;
  /** Time between pings that are sent whether or not the peer is silent. */
  readonly pingEveryMs?: number;
  /** Any longer silence: the peer is dead. For connections with regular pings, in either direction. */
  readonly silenceMsMax?: number;
}

/**
 * Decides whether a silent peer is dead: a half-open connection reports no error. Any byte from the peer is a sign of
 * life. Pure: the time is a parameter.
 */
export class Liveness {
  readonly #limits: LivenessLimits;
  #heardAtMs: number;
  /** 0 = no probe without a response. */
  #probedAtMs = 0;
  /** Of the last regular ping. */
  #pingedAtMs: number;

  constructor(limits: LivenessLimits, nowMs: number) {
    this.#limits = limits;
    this.#heardAtMs = nowMs;
    this.#pingedAtMs = nowMs;
  }

  heard(nowMs: number): void {
    this.#heardAtMs = nowMs;
    this.#probedAtMs = 0;
  }

  /** A request was sent over an idle connection: the relevant silence begins now. */
  asked(nowMs: number): void {
    if (this.#probedAtMs === 0) this.#heardAtMs = nowMs;
  }

  silentMs(nowMs: number): number {
    return nowMs - this.#heardAtMs;
  }

  /**
   * The next action. `ping` counts as sent.
   *
   * @param sendingMs time that a frame on its way can take: a probe is behind it.
   */
  check(nowMs: number, owesAnswer: boolean, sendingMs: number): 'wait' | 'ping' | 'dead' {
    const { silenceMsMax = Infinity, pingTimeoutMs = Infinity, pingEveryMs = Infinity } = this.#limits;
    const { silenceInFlightMs = Infinity, silenceIdleMs = Infinity } = this.#limits;
    const silentMs = this.silentMs(nowMs);
    if (silentMs > silenceMsMax) return 'dead';
    if (this.#probedAtMs !== 0)
      return nowMs - this.#probedAtMs >= pingTimeoutMs + sendingMs ? 'dead' : 'wait';
    if (silentMs >= (owesAnswer ? silenceInFlightMs : silenceIdleMs)) this.#probedAtMs = nowMs;
    else if (nowMs - this.#pingedAtMs > pingEveryMs) this.#pingedAtMs = nowMs;
    else return 'wait';
    return 'ping';
  }
}
