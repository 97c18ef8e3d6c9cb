import { AdmissionQueue, type AdmissionRequest, type Clock, SHED_RETRY_AFTER_MS } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';

/** Two pages keep the nodes busy. One that takes much longer than usual waits for something else, such as an election. */
const LIMITS = { slots: 2, slotMs: 2000, startsPerTurn: 2 };

/**
 * Admits the pages of changes that write many rows separately (ADR 0149). Each is up to a thousand writes, which the admission of its
 * request could not foresee. If all of them began at once, each would change a few of its rows by its deadline.
 */
export class PageAdmission {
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
    const request: AdmissionRequest = { tenant, deadlineMs, start: resolve, shed };
    this.#queue.admit(request);
    await promise;
    try {
      return await write();
    } finally {
      this.#queue.release(request);
    }
  }
}
