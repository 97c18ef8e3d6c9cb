import type { Cancel } from '@holdfast/io';
import type { CallOptions } from '@holdfast/transport';
import { type ErrorCode, HoldfastError } from '@holdfast/wire';
import { type Activity, type Controller, isTransient, type Session, type Signal } from './session.ts';

/** A holder gives up so much earlier than its term ends, as a share of the term: for drifting clocks and late timers. */
const MARGIN = 0.1;
/** The pause after a failed renewal, as a share of the term. */
const RETRY = 0.03;
/** The shortest deadline of one renewal, in milliseconds. */
const ATTEMPT_MS_MIN = 1000;

export interface Term {
  readonly of: Activity;
  /** What each renewal adds, in milliseconds. */
  readonly ttlMs: number;
  /** The end of the first term, by the monotonic clock, counted from when its request was sent. */
  readonly endsAtMs: number;
  /** Of the reason of the signal when a term has ended. */
  readonly code: ErrorCode;
  renew(options: CallOptions): Promise<unknown>;
}

/**
 * Renews a lease or a visibility timeout after each third of its term. The signal is aborted by a local timer before the term can
 * end in the cluster, so it does not depend on any response.
 */
export class KeepAlive {
  readonly #session: Session;
  readonly #term: Term;
  readonly #controller: Controller;
  #endsAtMs = 0;
  #timers: readonly Cancel[] = [];
  #lastError: unknown;

  constructor(session: Session, term: Term) {
    this.#session = session;
    this.#term = term;
    this.#controller = session.createController();
    if (!this.#controller.signal.aborted) session.activities.add(term.of);
    this.#controller.signal.addEventListener('abort', () => {
      session.activities.delete(term.of);
      this.#schedule(undefined);
    });
    this.#begin(term.endsAtMs);
  }

  /** Timers are late after the event loop was blocked, so this also checks the clock. */
  get signal(): Signal {
    if (this.#leftMs <= 0) this.#expire();
    return this.#controller.signal;
  }

  stop(reason: unknown): void {
    this.#controller.abort(reason);
  }

  get #leftMs(): number {
    return this.#endsAtMs - MARGIN * this.#term.ttlMs - this.#session.clock.monotonicMs();
  }

  #begin(endsAtMs: number): void {
    this.#endsAtMs = endsAtMs;
    this.#schedule(endsAtMs - (2 / 3) * this.#term.ttlMs - this.#session.clock.monotonicMs());
  }

  #schedule(renewInMs: number | undefined): void {
    const { clock } = this.#session;
    for (const cancel of this.#timers) cancel();
    this.#timers =
      renewInMs === undefined || this.#controller.signal.aborted
        ? []
        : [
            clock.schedule(Math.max(0, this.#leftMs), () => this.#expire()),
            clock.schedule(Math.max(0, renewInMs), () => void this.#renew()),
          ];
  }

  async #renew(): Promise<void> {
    const { ttlMs } = this.#term;
    const sentMs = this.#session.clock.monotonicMs();
    const { signal } = this;
    if (signal.aborted) return;
    try {
      await this.#term.renew({
        deadlineMs: Math.ceil(Math.min(Math.max(ATTEMPT_MS_MIN, ttlMs / 6), 60_000)),
        signal,
      });
      if (!this.signal.aborted) this.#begin(sentMs + ttlMs);
    } catch (error) {
      this.#lastError = error;
      if (isTransient(error)) this.#schedule(Math.min(RETRY * ttlMs, ATTEMPT_MS_MIN));
      else this.stop(error);
    }
  }

  #expire(): void {
    if (this.#controller.signal.aborted) return;
    const detail = 'it could not be renewed in time, and may end at any moment';
    this.stop(new HoldfastError(this.#term.code, { detail, cause: this.#lastError }));
  }
}
