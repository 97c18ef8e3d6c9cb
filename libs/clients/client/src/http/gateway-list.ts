import type { Cancel, Clock } from '@holdfast/io';
import type {
  HttpAnswer,
  HttpExchange,
  HttpFailure,
  HttpRequest,
  HttpSending,
  HttpStream,
  HttpStreamReader,
} from './http-exchange.ts';

type Outcome = HttpAnswer | HttpFailure;

/** Responses of a gateway that is stopping or has no cluster, and of a proxy that has no gateway. */
const UNUSABLE: ReadonlySet<number> = new Set([502, 503, 504]);

/**
 * Several gateways of one cluster as one. Requests go to the current gateway, at first the first one. The next one becomes
 * current when it fails, reports that it is unavailable, or has sent nothing in the second half of a request that is given up.
 *
 * Only a request of which no byte was sent is passed on. Any other failure is returned: the caller decides whether a
 * repetition is safe.
 */
export class GatewayList implements HttpExchange {
  readonly #gateways: readonly HttpExchange[];
  #current = 0;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The time of the last response from each gateway. */
  readonly #respondedAtMs: number[];
  #closed = false;

  /** @param gateways at least one */
  constructor(gateways: readonly HttpExchange[], clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#gateways = gateways;
    this.#respondedAtMs = gateways.map(() => Number.NEGATIVE_INFINITY);
  }

  send(request: HttpRequest, done: (outcome: Outcome) => void): HttpSending {
    let cancel: Cancel;
    let current: HttpSending;
    let isCancelled = false;
    const attempt = (at: number, othersLeft: number): void => {
      const sentAtMs = this.#clock.monotonicMs();
      const abort = this.#gateways[at].send(request, (outcome) => {
        if (!isCancelled) this.#note(at, outcome);
        const isUnsent = outcome.kind === 'failure' && !outcome.sent;
        if (isUnsent && othersLeft > 0 && !isCancelled && !this.#closed)
          attempt(this.#after(at), othersLeft - 1);
        else done(outcome);
      });
      current = abort;
      cancel = () => {
        // Responses to earlier requests still arrive just after a gateway has frozen.
        if (this.#respondedAtMs[at] < (sentAtMs + this.#clock.monotonicMs()) / 2) this.#leave(at);
        abort();
      };
    };
    attempt(this.#current, this.#gateways.length - 1);
    const cancelAll = (): void => {
      isCancelled = true;
      cancel();
    };
    return Object.assign(cancelAll, { isUnsent: () => current.isUnsent?.() === true });
  }

  /** A stream is never passed on: its reader opens the next one. */
  stream(request: HttpRequest, reader: HttpStreamReader): HttpStream {
    const at = this.#current;
    const sentAtMs = this.#clock.monotonicMs();
    const stream = this.#gateways[at].stream(request, {
      opened: (head) => {
        this.#respondedAtMs[at] = this.#clock.monotonicMs();
        return reader.opened(head);
      },
      piece: (bytes) => reader.piece(bytes),
      closed: (outcome) => {
        if (outcome !== undefined) this.#note(at, outcome);
        reader.closed(outcome);
      },
    });
    return {
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      cancel: () => {
        if (this.#respondedAtMs[at] < sentAtMs) this.#leave(at);
        stream.cancel();
      },
    };
  }

  close(): void {
    this.#closed = true;
    for (const gateway of this.#gateways) gateway.close();
  }

  #note(at: number, outcome: Outcome): void {
    if (outcome.kind === 'answer') this.#respondedAtMs[at] = this.#clock.monotonicMs();
    if (outcome.kind === 'failure' || UNUSABLE.has(outcome.status)) this.#leave(at);
  }

  /** Many requests fail together, and must not skip the next gateway too. */
  #leave(at: number): void {
    if (this.#current === at) this.#current = this.#after(at);
  }

  #after(at: number): number {
    return (at + 1) % this.#gateways.length;
  }
}
