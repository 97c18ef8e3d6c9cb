const RINGS = 0;
const ASLEEP = 1;

/** Bytes of a {@link Doorbell}: one cache line. */
export const DOORBELL_BYTES = 64;

/**
 * Wakes the one thread that waits for it. Any number of threads may ring; while no thread sleeps, this costs one atomic
 * load.
 *
 *     0  rings   u32  counter that a sleeping thread waits for
 *     4  asleep  u32  1 while a thread sleeps, or is about to
 *
 * No wake-up is lost. The waiting thread sets `asleep`, reads `rings`, checks `ready`, and waits until `rings` changes.
 * The ringing thread first changes what `ready` checks, then reads `asleep`. `Atomics` are sequentially consistent, so
 * either `ready` sees the change, or the ringing thread sees `asleep` and changes `rings`.
 */
export class Doorbell {
  readonly #words: Int32Array;

  constructor(memory: SharedArrayBuffer, byteOffset = 0) {
    this.#words = new Int32Array(memory, byteOffset, DOORBELL_BYTES / 4);
  }

  /** Call this after the change that the other thread waits for. */
  ring(): void {
    if (Atomics.load(this.#words, ASLEEP) === 0) return;
    Atomics.add(this.#words, RINGS, 1);
    Atomics.notify(this.#words, RINGS);
  }

  /** Blocks until `ready` returns true or the time is over. Not for the main thread. */
  wait(ready: () => boolean, timeoutMs: number = Number.POSITIVE_INFINITY): void {
    for (let timedOut = false; !timedOut && !ready();) {
      const rings = this.#prepare();
      timedOut = !ready() && Atomics.wait(this.#words, RINGS, rings, timeoutMs) === 'timed-out';
    }
    Atomics.store(this.#words, ASLEEP, 0);
  }

  /** {@link wait} without blocking. A pending wait does not keep the process alive. */
  async waitAsync(ready: () => boolean): Promise<void> {
    while (!ready()) {
      const rings = this.#prepare();
      if (!ready()) await Atomics.waitAsync(this.#words, RINGS, rings).value;
    }
    Atomics.store(this.#words, ASLEEP, 0);
  }

  #prepare(): number {
    Atomics.store(this.#words, ASLEEP, 1);
    return Atomics.load(this.#words, RINGS);
  }
}
