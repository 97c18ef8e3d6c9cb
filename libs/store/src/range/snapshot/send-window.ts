/** Most chunks of one snapshot without a response. The receiver has them in memory while its disk is busy. */
export const WINDOW_CHUNKS_MAX = 32;
/** A response may take this much longer than the fastest one, in milliseconds. Heartbeats wait in the same queues. */
const QUEUEING_MS_MAX = 100;

/**
 * The number of chunks that a sender keeps in transfer. As in TCP Vegas (Brakmo and Peterson 1995), it grows until the responses
 * show that chunks are waiting in the network or for the disk of the receiver. It doubles with each round trip until then.
 */
export class SendWindow {
  #chunks = 1;
  #chunksMax = WINDOW_CHUNKS_MAX;
  #fastestMs = Number.POSITIVE_INFINITY;

  get chunks(): number {
    return this.#chunks;
  }

  /** @param elapsedMs from sending a chunk to its response */
  acknowledged(elapsedMs: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, elapsedMs);
    const step = elapsedMs > this.#fastestMs + QUEUEING_MS_MAX ? -1 : 1;
    this.#chunks = Math.max(1, Math.min(this.#chunksMax, this.#chunks + step));
  }

  /** A chunk got no response. The window starts again, and stays below the size at which that happened. */
  timedOut(): void {
    if (this.#chunks > 1) this.#chunksMax = this.#chunks >> 1;
    this.#chunks = 1;
  }
}
