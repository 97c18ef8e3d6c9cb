import type { Clock } from '@holdfast/io';
import type { Operation, OpResult } from '@holdfast/transport';
import { HoldfastError, isWrite, OpKind } from '@holdfast/wire';
import { WriteWindows } from '../base/retry/write-windows.ts';
import type { HttpAnswer, HttpRequest } from './http-exchange.ts';
import { readRestAnswer } from './rest-answer.ts';
import { batchRequest, divideIntoRequests, isBatch, readBatchAnswer } from './rest-batch.ts';
import type { AttemptResult, CallCodec, RestCall, RetryTraits } from './rest-call.ts';
import { gatewayMs, restRequest } from './rest-request.ts';

export type OperationCall = RestCall<Operation, OpResult>;

const toOperation = ({ request }: OperationCall): Operation => request;

/** Operations as requests for single keys, intervals, transactions and batches. */
export class OperationCodec implements CallCodec<Operation, OpResult> {
  readonly #clock: Clock;
  readonly #windows = new WriteWindows();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A revision that every range has passed; 0 while no write has been answered. */
  readonly getPastRevision = (): number => this.#windows.pastRevision;

  describe({ kind, key, value, idempotencyKey }: Operation): RetryTraits {
    return {
      isWrite: isWrite(kind),
      idempotent: (idempotencyKey?.length ?? 0) > 0 || kind === OpKind.changeSet,
      getSinceRevision: this.getPastRevision,
      bytes: 64 + key.length + (value?.length ?? 0),
    };
  }

  group(calls: readonly OperationCall[]): readonly (readonly OperationCall[])[] {
    return divideIntoRequests(calls);
  }

  encode(calls: readonly OperationCall[], leftMs: number): HttpRequest {
    const request = isBatch(calls)
      ? batchRequest(calls.map(toOperation), gatewayMs(leftMs))
      : restRequest(calls[0].request, gatewayMs(leftMs));
    if (!calls[0].traits.isWrite) return request;
    return { ...request, headers: { ...request.headers, ...this.#openWindow(calls) } };
  }

  decode(calls: readonly OperationCall[], answer: HttpAnswer): readonly AttemptResult<OpResult>[] {
    const results = isBatch(calls)
      ? readBatchAnswer(calls.map(toOperation), answer)
      : [readRestAnswer(calls[0].request, answer)];
    if (!calls[0].traits.isWrite) return results;
    for (const [i, result] of results.entries()) {
      if (result === 'alone') continue;
      const showsClock =
        result instanceof HoldfastError ? result.code === 'HF_WRITE_EXPIRED' : !result.replayed;
      if (showsClock) this.#windows.executed(calls[i], result.revision ?? 0, this.#clock.monotonicMs());
    }
    return results;
  }

  /** Begins an attempt of writes, and returns its header fields. Only the gateway knows whether a keyspace is leaderless. */
  #openWindow(calls: readonly OperationCall[]): Record<string, string> {
    const nowMs = this.#clock.monotonicMs();
    const afterRevision = Math.max(...calls.map((call) => call.afterRevision));
    const expirations = Math.max(...calls.map((call) => call.expirations));
    const beforeRevision = this.#windows.next({ afterRevision, expirations }, nowMs);
    for (const call of calls) {
      call.beforeRevision = beforeRevision;
      call.attemptAtMs = nowMs;
    }
    return {
      'holdfast-before-revision': String(beforeRevision),
      ...(afterRevision > 0 && { 'holdfast-after-revision': String(afterRevision) }),
    };
  }
}
