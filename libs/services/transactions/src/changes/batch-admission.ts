import { AdmissionQueue, type AdmissionRequest, type Clock, SHED_RETRY_AFTER_MS } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';

/** A few batches keep the nodes busy. One that takes much longer than usual waits for something else, such as an election. */
const LIMITS = { slots: 4, slotMs: 2000, startsPerTurn: 2 };

/**
 * Waits for the turn of an attempt. Further calls do not wait.
 *
 * @param hasRead the change has all its rows, so it waits for as long as it can still finish
 * @throws HoldfastError `HF_OVERLOADED` if its turn has not come early enough
 */
export type Admit = (hasRead: boolean) => Promise<void>;

/**
 * Admits large changes (ADR 0149). Each has many reads and writes, which the admission of its request could not foresee. If all
 * of them began at once, none might finish by its deadline, and other writes would wait behind them.
 */
export class BatchAdmission {
  readonly #queue: AdmissionQueue;

  constructor(clock: Clock) {
    this.#queue = new AdmissionQueue(clock, LIMITS);
  }

  /** An attempt that asks for a turn keeps it until its end. */
  async run<T>(tenant: unknown, getLeftMs: () => number, attempt: (admit: Admit) => Promise<T>): Promise<T> {
    let request: AdmissionRequest | undefined;
    try {
      return await attempt(async (isContinuation) => {
        if (request !== undefined) return;
        const { promise, resolve, reject } = Promise.withResolvers<number>();
        const shed = (): void => reject(overloaded());
        request = { tenant, deadlineMs: getLeftMs(), isContinuation, start: resolve, shed };
        this.#queue.admit(request);
        await promise;
      });
    } finally {
      if (request !== undefined) this.#queue.release(request);
    }
  }
}

function overloaded(): HoldfastError {
  return new HoldfastError('HF_OVERLOADED', {
    detail: 'the statement has waited too long behind others that change many rows',
    outcome: 'not_applied',
    retryAfterMs: SHED_RETRY_AFTER_MS,
  });
}
