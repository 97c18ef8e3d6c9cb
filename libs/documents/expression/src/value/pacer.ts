import type { Clock } from '@holdfast/io';

/** Steps of work after which the event loop gets a turn: about five milliseconds. */
export const TURN_STEPS = 2 ** 19;
/** Steps are only an estimate, so a turn also ends after this many milliseconds, once it has had a sixteenth of its steps. */
const TURN_MS = 5;

/** Divides work into turns of the event loop. Between two pieces of work: `if (pacing.isOver) await pacing.wait()`. */
export interface Pacing {
  /** Adds work that was done, in the steps of a `WorkBudget`. */
  charge(steps: number): void;
  /** Whether the current turn has had enough work. */
  readonly isOver: boolean;
  /** Resolves when the caller may continue. */
  wait(): Promise<void>;
}

/** Work with fewer steps takes about as long as handling its request. */
const SHORT_REQUEST_STEPS = TURN_STEPS / 16;

/**
 * The pacing of one request, which joins a shared one only when it turns out to be long. Otherwise short requests would add up to a
 * pause, after which each of them has a turn of its own, and so a frame of its own to the nodes.
 */
export class RequestPacing implements Pacing {
  readonly #shared: Pacing;
  #steps = 0;

  constructor(shared: Pacing) {
    this.#shared = shared;
  }

  /** All that it has been charged. */
  get steps(): number {
    return this.#steps;
  }

  charge(steps: number): void {
    const wasLong = this.#steps >= SHORT_REQUEST_STEPS;
    this.#steps += steps;
    if (this.#steps >= SHORT_REQUEST_STEPS) this.#shared.charge(wasLong ? steps : this.#steps);
  }

  get isOver(): boolean {
    return this.#steps >= SHORT_REQUEST_STEPS && this.#shared.isOver;
  }

  wait(): Promise<void> {
    return this.#shared.wait();
  }
}

/** Paces all statements of a node or a client together. Those that wait continue in order, one per turn. */
export class Pacer implements Pacing {
  readonly #turn: () => Promise<void>;
  readonly #monotonicMs: () => number;
  #steps = 0;
  /** When the first of `#steps` was charged. */
  #sinceMs = 0;
  #last: Promise<void> = Promise.resolve();

  /**
   * Pauses on the event loop of a clock. A task that is deferred while input is handled runs in the same turn, before timers and
   * further input, so a pause defers twice.
   */
  static on(clock: Pick<Clock, 'defer' | 'monotonicMs'>): Pacer {
    const turn = (): Promise<void> => new Promise((resolve) => clock.defer(() => clock.defer(resolve)));
    return new Pacer(turn, () => clock.monotonicMs());
  }

  /** @param turn resolves in a later turn of the event loop, and never rejects */
  constructor(turn: () => Promise<void>, monotonicMs = (): number => 0) {
    this.#turn = turn;
    this.#monotonicMs = monotonicMs;
  }

  charge(steps: number): void {
    if (this.#steps === 0) this.#sinceMs = this.#monotonicMs();
    this.#steps += steps;
  }

  get isOver(): boolean {
    if (this.#steps < TURN_STEPS / 16) return false;
    return this.#steps >= TURN_STEPS || this.#monotonicMs() - this.#sinceMs >= TURN_MS;
  }

  wait(): Promise<void> {
    this.#last = this.#last.then(async () => {
      await this.#turn();
      this.#steps = 0;
    });
    return this.#last;
  }
}
