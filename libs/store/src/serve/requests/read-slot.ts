import { type AdmissionQueue, type AdmissionRequest, type Clock, SHED_RETRY_AFTER_MS } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import type { DataCall } from '../../base/peers/data-call.ts';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';

/** Unwinds a read whose operation has already been refused. */
export class ReadEnded extends Error {}

/** The place of a scan, a page or a request for maintenance in an admission queue of the node. */
export class ReadSlot {
  readonly #queue: AdmissionQueue;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #call: DataCall;
  readonly #op: number;
  #held: AdmissionRequest | undefined;

  constructor(queue: AdmissionQueue, clock: Pick<Clock, 'monotonicMs'>, call: DataCall, op: number) {
    this.#queue = queue;
    this.#clock = clock;
    this.#call = call;
    this.#op = op;
  }

  /** Runs the read once it is admitted, or refuses its operation. */
  async run(read: () => Promise<void> | undefined): Promise<void> {
    const [{ reader }, op] = [this.#call, this.#op];
    // Only the first request of a statement or a listing has no revision. The cluster's own reads are never shed early.
    const isContinuation =
      reader.revision(op) !== 0 ||
      reader.keyspaceId(op) === SYSTEM_KEYSPACE ||
      reader.kind(op) === OpKind.maintenance;
    try {
      const admitted = this.#acquire(isContinuation);
      if (this.#held === undefined) await admitted;
      if (this.#call.stillWants(op, this.#clock.monotonicMs())) await read();
    } catch (error) {
      if (!(error instanceof ReadEnded)) throw error;
    } finally {
      this.#release();
    }
  }

  /** Lets other reads use the slot while this one waits for other nodes. @throws ReadEnded */
  async releaseDuring<T>(wait: Promise<T>): Promise<T> {
    this.#release();
    const result = await wait;
    await this.#acquire(true);
    this.throwIfEnded();
    return result;
  }

  /** @throws ReadEnded when the deadline has passed, or the connection has ended */
  throwIfEnded(): void {
    if (!this.#call.stillWants(this.#op, this.#clock.monotonicMs())) throw new ReadEnded();
  }

  /** Also resolves when the read is shed. */
  #acquire(isContinuation: boolean): Promise<void> {
    const [call, op] = [this.#call, this.#op];
    return new Promise((resolve) => {
      const request: AdmissionRequest = {
        tenant: call.tenant,
        deadlineMs: call.remainingMs(op, this.#clock.monotonicMs()),
        isContinuation,
        start: () => {
          this.#held = request;
          resolve();
        },
        shed: () => {
          const options = {
            outcome: 'not_applied',
            detail: 'the read has waited too long behind others at its node',
          } as const;
          // After a timeout, a statement returns the rows that it has, and a cursor.
          if (isContinuation) call.refuse(op, 'HF_TIMEOUT', options);
          else call.refuse(op, 'HF_OVERLOADED', { ...options, retryAfterMs: SHED_RETRY_AFTER_MS });
          resolve();
        },
      };
      this.#queue.admit(request);
    });
  }

  #release(): void {
    if (this.#held !== undefined) this.#queue.release(this.#held);
    this.#held = undefined;
  }
}
