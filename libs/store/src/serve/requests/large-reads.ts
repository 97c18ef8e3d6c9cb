import type { Clock } from '@holdfast/io';
import type { ReplyPort } from '../../base/peers/data-call.ts';

/** Values from this size on are read in turns, in bytes. */
export const LARGE_VALUE_BYTES = 64 * 1024;
/** Large values that are added to responses at once, in bytes. */
const TURN_BYTES_MAX = 256 * 1024;
/** A connection with more unsent bytes gets no large value. */
const QUEUED_BYTES_MAX = 256 * 1024;
/** Time until the next ones, in milliseconds. Meanwhile, the responses are sent, and other work runs. */
const PAUSE_MS = 1;

interface Waiting {
  readonly bytes: number;
  readonly read: () => void;
}

/**
 * Lets reads of large values begin. A small request can name a thousand of them, and all tenants of a gateway share one
 * connection: small responses would wait until every large one was copied, sent and accepted. So a few are read in each
 * turn, and only when the connection has accepted the ones before. The others wait in their order.
 */
export class LargeReads {
  readonly #clock: Pick<Clock, 'schedule'>;
  readonly #waiting = new Map<ReplyPort, Waiting[]>();
  #turnBytes = 0;
  #isPlanned = false;

  constructor(clock: Pick<Clock, 'schedule'>) {
    this.#clock = clock;
  }

  /** Whether a value of this size can be read now. If not, `read` is called later, and needs no further permission. */
  mayRead(port: ReplyPort, bytes: number, read: () => void): boolean {
    const others = this.#waiting.get(port);
    const isNow = others === undefined && this.#hasCapacity(port);
    if (isNow) this.#turnBytes += bytes;
    else if (others === undefined) this.#waiting.set(port, [{ bytes, read }]);
    else others.push({ bytes, read });
    this.#plan();
    return isNow;
  }

  /** Whether a read whose size is not known yet has to ask for its turn. */
  isBusy(port: ReplyPort): boolean {
    return this.#waiting.has(port) || !this.#hasCapacity(port);
  }

  /** Counts a read that has turned out to be large. */
  count(bytes: number): void {
    this.#turnBytes += bytes;
    this.#plan();
  }

  #plan(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    this.#clock.schedule(PAUSE_MS, this.#turn);
  }

  #hasCapacity({ bytesQueued, open }: ReplyPort): boolean {
    return this.#turnBytes < TURN_BYTES_MAX && (bytesQueued <= QUEUED_BYTES_MAX || !open);
  }

  readonly #turn = (): void => {
    this.#turnBytes = 0;
    const round = Array.from(this.#waiting);
    for (const [port, reads] of round) {
      let begun = 0;
      while (begun < reads.length && this.#hasCapacity(port)) {
        const { bytes, read } = reads[begun++];
        this.#turnBytes += bytes;
        read();
      }
      reads.splice(0, begun);
      // The next turn begins with another connection.
      this.#waiting.delete(port);
      if (reads.length > 0) this.#waiting.set(port, reads);
      if (this.#turnBytes >= TURN_BYTES_MAX) break;
    }
    this.#isPlanned = this.#waiting.size > 0;
    if (this.#isPlanned) this.#clock.schedule(PAUSE_MS, this.#turn);
  };
}
