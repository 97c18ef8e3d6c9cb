import { assert, type Shareable } from '@holdfast/io';

const FREE = 0;
const HELD = 1;
/** Held, and other threads may be waiting. */
const CONTENDED = 2;

/**
 * A lock between threads (Drepper, "Futexes Are Tricky", mutex 2): one 32-bit word, 0 at the start. Without contention,
 * locking is one compare-and-swap and unlocking one exchange. A thread that has to wait sleeps in `Atomics.wait`. The
 * lock is neither fair nor reentrant.
 *
 * For critical sections of microseconds. A thread that is terminated inside one leaves the lock held, so every wait has
 * a limit.
 */
export class SharedMutex {
  readonly #word: Int32Array;

  /** @param byteOffset where the word of the lock lies, a multiple of 4. */
  constructor(memory: Shareable<SharedArrayBuffer>, byteOffset = 0) {
    this.#word = new Int32Array(memory, byteOffset, 1);
  }

  /** Runs `critical` alone. Returns false without running it when the lock is not free within `waitMsMax`. */
  run(critical: () => void, waitMsMax: number): boolean {
    if (!this.#lock(waitMsMax)) return false;
    try {
      critical();
    } finally {
      this.#unlock();
    }
    return true;
  }

  #lock(waitMsMax: number): boolean {
    if (Atomics.compareExchange(this.#word, 0, FREE, HELD) === FREE) return true;
    const untilMs = performance.now() + waitMsMax;
    while (Atomics.exchange(this.#word, 0, CONTENDED) !== FREE) {
      const leftMs = untilMs - performance.now();
      if (leftMs <= 0) return false;
      Atomics.wait(this.#word, 0, CONTENDED, leftMs);
    }
    return true;
  }

  #unlock(): void {
    const before = Atomics.exchange(this.#word, 0, FREE);
    assert(before !== FREE, 'a lock is released by its holder');
    if (before === CONTENDED) Atomics.notify(this.#word, 0, 1);
  }
}
