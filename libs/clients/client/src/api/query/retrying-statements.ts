import { fullJitterMs, type Random, sleep } from '@holdfast/io';
import {
  isUpdateOrDelete,
  type Repetition,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from '@holdfast/query';
import { capture, type Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { finalError } from '../../base/error-classification.ts';
import { RETRY_MS, STALLED_DEADLINES_MAX } from '../../base/limits.ts';
import { passedByAllRanges } from '../../base/retry/write-windows.ts';

/**
 * Repeats a request of an `UPDATE` or `DELETE` that its transport has given up, so that a large change does not stay half applied
 * (ADR 0143). The time for that counts from the last completed batch.
 */
export class RetryingStatements implements StatementRunner {
  readonly #inner: StatementRunner;
  readonly #transport: Pick<Transport, 'clock' | 'deadlineMs'>;
  readonly #random: Random;

  constructor(inner: StatementRunner, transport: Pick<Transport, 'clock' | 'deadlineMs'>, random: Random) {
    this.#inner = inner;
    this.#transport = transport;
    this.#random = random;
  }

  page(request: StatementRequest): Promise<StatementPage> {
    // The caller of a gateway, and the owner of a transaction, have retries of their own.
    const isOwn = request.permit === undefined && request.transaction === undefined;
    return isOwn && isUpdateOrDelete(request.text)
      ? this.#retry(capture(request))
      : this.#inner.page(request);
  }

  async #retry(request: StatementRequest): Promise<StatementPage> {
    const { clock, deadlineMs: defaultMs } = this.#transport;
    const { cursor, signal } = request;
    let { deadlineMs, repeatedSince } = request;
    const endsAtMs = clock.monotonicMs() + (deadlineMs ?? STALLED_DEADLINES_MAX * defaultMs);
    let repetition: Repetition | undefined;
    const onRepeatable = (given: Repetition): void => void (repetition = given);
    for (let attempt = 0, maybeApplied = false; ; attempt++) {
      try {
        return await this.#inner.page({ ...request, ...repetition, repeatedSince, deadlineMs, onRepeatable });
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        maybeApplied ||= error.outcome !== 'not_applied';
        // A statement that has certainly changed nothing fails like any call, unless it only has to wait for its turn.
        const isWanted = maybeApplied
          ? repetition !== undefined
          : cursor !== undefined || error.code === 'HF_OVERLOADED';
        const delayMs = (error.retryAfterMs ?? 0) + fullJitterMs(RETRY_MS, attempt, this.#random);
        const leftMs = Math.floor(endsAtMs - clock.monotonicMs() - delayMs);
        const retries = error.retryable && error.outcome !== 'applied' && isWanted && leftMs > 0;
        if (retries) await sleep(clock, delayMs);
        if (!retries || signal?.aborted === true)
          throw finalError({ isWrite: true, idempotent: false, maybeApplied }, error, false);
        if (deadlineMs !== undefined) deadlineMs = leftMs;
        // A cursor names its keyspace by id, so only the first batch could reach a successor.
        if (maybeApplied && cursor === undefined)
          repeatedSince ??= passedByAllRanges(repetition?.repeatedSince ?? 0);
      }
    }
  }
}
