import { setImmediate as nextTurn } from 'node:timers/promises';

/** Longest work without a turn of the event loop, in milliseconds. */
const WORK_MS_MAX = 2;
/** The time is checked once in this many calls. */
const CALLS_PER_CHECK = 16;
/** Reading 2^14 bytes counts as another call, so that the time is checked after each large value. */
const CALL_BYTES_LOG2 = 14;

/**
 * Gives the event loop its turns during loops of awaited calls. Their promises are settled already, so the loops would
 * run as one sequence of microtasks, and timers and sockets would wait for their end.
 */
export class EventLoopYielder {
  #calls = 0;
  /** Start of the work since the last turn. */
  #startMs = 0;
  #isWorking = false;

  /**
   * Call this for each operation. Returns a promise when the event loop needs a turn before the result.
   * @param bytes size of what the operation has read
   */
  due(bytes = 0): Promise<void> | undefined {
    this.#calls += 1 + (bytes >>> CALL_BYTES_LOG2);
    if (this.#calls < CALLS_PER_CHECK) return undefined;
    this.#calls = 0;
    // The first use of `performance` would load its modules, which takes longer than a turn.
    const nowMs = process.uptime() * 1_000;
    if (!this.#isWorking) {
      this.#isWorking = true;
      this.#startMs = nowMs;
      setImmediate(this.#turned);
      return undefined;
    }
    return nowMs - this.#startMs < WORK_MS_MAX ? undefined : nextTurn();
  }

  readonly #turned = (): void => {
    this.#isWorking = false;
  };
}
