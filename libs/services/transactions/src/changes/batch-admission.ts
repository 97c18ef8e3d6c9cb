import { AdmissionQueue, type AdmissionRequest, type Clock, SHED_RETRY_AFTER_MS } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';

/** A few batches keep the nodes busy. One that takes much longer than usual waits for something else, such as an election. */
const LIMITS = { slots: 4, slotMs: 2000, startsPerTurn: 2 };

/**
 * Admits the transactions of large changes (ADR 0149). Each has many writes, which the admission of its request could not foresee. If all
 * of them began at once, none might finish by its deadline, and other writes would wait behind them.
 */
export class BatchAdmission {
  readonly #queue: AdmissionQueue;

  constructor(clock: Clock) {
    this.#queue = new AdmissionQueue(clock, LIMITS);
  }

  /** @throws HoldfastError `HF_OVERLOADED` if `write` could not begin early enough within `deadlineMs` */
  async run<T>(tenant: unknown, deadlineMs: number, write: () => Promise<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    const shed = (): void =>
      reject(
        new HoldfastError('HF_OVERLOADED', {
          detail: 'the statement has waited too long behind others that change many rows',
          outcome: 'not_applied',
          retryAfterMs: SHED_RETRY_AFTER_MS,
        }),
      );
    // It has read its rows already, so it waits for as long as it can still finish.
    const request: AdmissionRequest = { tenant, deadlineMs, isContinuation: true, start: resolve, shed };
    this.#queue.admit(request);
    await promise;
    try {
      return await write();
    } finally {
      this.#queue.release(request);
    }
  }
}
