import type { Cancel, Clock } from '@holdfast/io';

/** Longest time for which one attempt delays the other transactions of its client that have conflicted on the same key. */
const TRANSACTION_TURN_MS_MAX = 500;

const NOTHING: Cancel = () => undefined;

interface Waiter {
  /** Deadline of the transaction, in monotonic milliseconds. */
  readonly endsAtMs: number;
  readonly start: () => void;
}

/**
 * Lets the transactions or statements of one client that have conflicted on the same key retry one at a time. Only one of them could commit
 * anyway, so n transactions need about 2n attempts instead of n²/2. The one with the earliest deadline goes first.
 *
 * This only saves work: the checks of each commit keep transactions apart. So a turn ends after TRANSACTION_TURN_MS_MAX, and
 * a slow function, or one that waits for another transaction, does not stop the others.
 */
export class ConflictQueues {
  readonly #clock: Clock;
  /** By key, sorted by deadline. A key has an entry while a transaction has its turn. */
  readonly #waiting = new Map<string, Waiter[]>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `start` when it is the turn of a transaction, possibly at once, or at `endsAtMs`.
   *
   * @param start gets the function that ends the turn, which can be called more than once
   * @returns leaves the queue, before `start` was called
   */
  wait(key: string, endsAtMs: number, start: (endTurn: Cancel) => void): Cancel {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) {
      this.#waiting.set(key, []);
      start(this.#begin(key));
      return NOTHING;
    }
    const leave = (): void => {
      cancelTimer();
      waiting.splice(waiting.indexOf(waiter), 1);
    };
    const cancelTimer = this.#clock.schedule(Math.max(0, endsAtMs - this.#clock.monotonicMs()), () => {
      leave();
      start(NOTHING);
    });
    const waiter: Waiter = {
      endsAtMs,
      start: () => {
        leave();
        start(this.#begin(key));
      },
    };
    waiting.splice(waiting.findLastIndex((other) => other.endsAtMs <= endsAtMs) + 1, 0, waiter);
    return leave;
  }

  #begin(key: string): Cancel {
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      cancel();
      const next = this.#waiting.get(key)?.at(0);
      if (next === undefined) this.#waiting.delete(key);
      else next.start();
    };
    const cancel = this.#clock.schedule(TRANSACTION_TURN_MS_MAX, end);
    return end;
  }
}
