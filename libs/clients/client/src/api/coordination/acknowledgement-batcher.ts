import { MESSAGES_MAX } from '@holdfast/coordination';
import { utf8 } from '@holdfast/io';
import { type Delivery, execute, type Transport } from '@holdfast/transport';
import { hasCode, HoldfastError, OpKind, type Outcome } from '@holdfast/wire';

/** Unlike a single acknowledgement, a transaction waits for its admission. So it is given up early. In milliseconds. */
const BATCH_DEADLINE_MS = 1000;
/** How long messages are acknowledged alone after a rate limit or overload has stopped a batch, in milliseconds. */
const PAUSE_MS = 10_000;

/**
 * Commits the acknowledgements of one turn of the event loop as one transaction. A gateway cannot combine them, because each has an
 * idempotency key of its own.
 */
export class AcknowledgementBatcher {
  readonly #transport: Transport;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #open: { readonly deliveries: Delivery[]; readonly outcome: Promise<Outcome> } | undefined;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Unless the result is `applied`, the caller must acknowledge the message alone: it was the only one, or this or a recent batch has failed. */
  add({ keyspace, name, receipt }: Delivery): Promise<Outcome> {
    if (this.#transport.clock.monotonicMs() < this.#pausedUntilMs) return Promise.resolve('not_applied');
    if (this.#open === undefined || this.#open.deliveries.length === MESSAGES_MAX) {
      const deliveries: Delivery[] = [];
      this.#open = { deliveries, outcome: this.#commit(deliveries) };
    }
    this.#open.deliveries.push({ keyspace, name, receipt });
    return this.#open.outcome;
  }

  async #commit(acknowledge: readonly Delivery[]): Promise<Outcome> {
    await new Promise<void>((resolve) => this.#transport.clock.defer(resolve));
    if (this.#open?.deliveries === acknowledge) this.#open = undefined;
    if (acknowledge.length === 1) return 'not_applied';
    const [{ keyspace, name }] = acknowledge;
    const transaction = { checks: [], success: [], failure: [], acknowledge };
    const operation = {
      kind: OpKind.transaction,
      keyspace,
      key: utf8(name),
      transaction,
      deadlineMs: BATCH_DEADLINE_MS,
    };
    try {
      return await execute(this.#transport, operation, ({ outcome }) => outcome, undefined);
    } catch (error) {
      if (!hasCode(error, 'HF_RECEIPT_STALE'))
        this.#pausedUntilMs = this.#transport.clock.monotonicMs() + PAUSE_MS;
      return error instanceof HoldfastError ? error.outcome : 'unknown';
    }
  }
}
