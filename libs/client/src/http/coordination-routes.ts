import { fromJsonForm, JSON_TEXT_MEMBERS, toJsonForm, type WriteOptions } from '@holdfast/coordination';
import { EMPTY_BYTES, encodeUtf8, fullJitterMs, type Random, randomHex, utf8 } from '@holdfast/io';
import { StrictParser } from '@holdfast/json';
import { DEADLINE_MS_MAX, HoldfastError } from '@holdfast/wire';
import { closedError, finalError } from '../base/error-classification.ts';
import { ATTEMPTS_MAX, BRIEF_CALL_MS_MAX, RETRY_MS } from '../base/limits.ts';
import { chooseRetry } from '../base/retry/retry-policy.ts';
import { type AdminRoutesOptions, sendOnce } from './admin-routes.ts';
import type { HttpAnswer, HttpRequest } from './http-exchange.ts';
import { errorOfAnswer, errorOfFailure, strangerError } from './rest-problem.ts';
import {
  addWindow,
  commonHeaders,
  gatewayMs,
  notOverHttp,
  PAGE_BYTES_MAX,
  percentEncoded,
} from './rest-request.ts';

export interface CoordinationRoute {
  /** Default `POST`. */
  readonly method?: 'GET' | 'DELETE';
  readonly path: string;
  /** The body of a `POST`, or the query of a `GET`. */
  readonly members?: Readonly<Record<string, unknown>>;
  /** How long the gateway may wait, in milliseconds. The deadline comes in addition. */
  readonly waitMs?: number | undefined;
  /**
   * Why a change can be sent again after an unknown outcome. `recorded`: it takes an idempotency key. Without this, it is repeated
   * only when it has had no effect.
   */
  readonly repetition?: 'safe' | 'recorded';
  /** A revision from before the call, which is sent with a retry after an unknown outcome: see `Operation.repeatedSince`. */
  readonly sinceRevision?: number;
  readonly pool?: 'renewals';
}

interface CoordinationRoutesOptions extends AdminRoutesOptions {
  readonly random: Random;
  readonly isClosed: () => boolean;
}

/** Sends the requests of `RestCoordination`, and repeats them within their deadlines where that is safe. */
export class CoordinationRoutes {
  readonly #options: CoordinationRoutesOptions;

  constructor(options: CoordinationRoutesOptions) {
    this.#options = options;
  }

  /** @returns the result of the gateway, whose type is not checked. @throws HoldfastError */
  async ask<T>(route: CoordinationRoute, options: WriteOptions): Promise<T> {
    return (await this.send<T>(route, options)).result;
  }

  /** As {@link ask}, with the milliseconds from the call to its last attempt. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- The route determines the result.
  async send<T>(
    route: CoordinationRoute,
    options: WriteOptions,
  ): Promise<{ readonly result: T; readonly retriedAfterMs: number }> {
    const { clock, random, token, isClosed } = this.#options;
    const { signal } = options;
    const deadlineMs = Math.min(options.deadlineMs ?? this.#options.deadlineMs, DEADLINE_MS_MAX);
    const { waitMs = 0, repetition, sinceRevision } = route;
    const beganMs = clock.monotonicMs();
    const endMs = beganMs + (waitMs > 0 ? waitMs : 0) + deadlineMs;
    const recorded = repetition === 'recorded' ? this.#recordFields(options, deadlineMs) : {};
    const isWrite = route.method !== 'GET';
    const tried = { isWrite, idempotent: false, maybeApplied: false };
    for (let attempts = 1; ; attempts++) {
      const retriedAfterMs = attempts === 1 ? 0 : Math.floor(clock.monotonicMs() - beganMs);
      // A request that waits keeps its place in the queue of a lock, so a later attempt must wait too.
      const leftWaitMs = waitMs > 0 ? Math.max(1, waitMs - retriedAfterMs) : route.waitMs;
      const leftMs = Math.min(deadlineMs, endMs - clock.monotonicMs());
      const headers = {
        ...commonHeaders(gatewayMs(leftMs), token === '' ? '' : `Bearer ${token}`),
        ...recorded,
        ...(tried.maybeApplied &&
          sinceRevision !== undefined && { 'holdfast-repeated-since': String(sinceRevision) }),
      };
      let error: HoldfastError;
      try {
        if (isClosed()) throw closedError();
        const outcome = await sendOnce(this.#options, toRequest(route, leftWaitMs, headers), endMs, signal);
        if (outcome.kind === 'answer' && outcome.status === 200)
          return { result: readResult(outcome, isWrite) as T, retriedAfterMs };
        error =
          outcome.kind === 'answer' ? errorOfAnswer(outcome, isWrite) : errorOfFailure(outcome, isWrite);
      } catch (thrown) {
        throw thrown instanceof HoldfastError ? finalError(tried, thrown, false) : thrown;
      }
      const choice = chooseRetry({
        code: error.code,
        outcome: error.outcome,
        write: isWrite,
        idempotent: repetition !== undefined,
        attempts,
        // Giving up would leave the outcome unknown, so only the deadline ends the wait for a gateway.
        attemptsMax: tried.maybeApplied ? Number.POSITIVE_INFINITY : ATTEMPTS_MAX,
        remainingMs: endMs - clock.monotonicMs(),
        backoffMs: fullJitterMs(RETRY_MS, attempts - 1, random),
        retryAfterMs: error.retryAfterMs ?? 0,
      });
      // A busy lock is the result of the request, whose wait is over.
      if (choice.kind === 'give-up' || error.code === 'HF_LOCK_BUSY') throw finalError(tried, error, false);
      tried.maybeApplied ||= error.outcome !== 'not_applied';
      await this.#pause(choice.delayMs, signal);
    }
  }

  /** Ends early after an abort, which the next attempt reports. */
  #pause(ms: number, signal: WriteOptions['signal']): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        signal?.removeEventListener('abort', end);
        resolve();
      };
      const cancel = this.#options.clock.schedule(ms, end);
      signal?.addEventListener('abort', end);
    });
  }

  /** The idempotency key of the caller, or one for the attempts of this call. */
  #recordFields(
    { idempotencyKey = EMPTY_BYTES, briefRecord }: WriteOptions,
    deadlineMs: number,
  ): Record<string, string> {
    if (idempotencyKey.some((byte) => byte <= 0x20 || byte >= 0x7f))
      throw notOverHttp('idempotency keys beyond ASCII');
    const isGiven = idempotencyKey.length > 0;
    const key = isGiven ? String.fromCharCode(...idempotencyKey) : randomHex(this.#options.random, 32);
    const fields = { 'idempotency-key': key };
    addWindow(fields, {
      briefRecord: isGiven ? briefRecord : deadlineMs <= BRIEF_CALL_MS_MAX || 'long-call',
    });
    return fields;
  }
}

function toRequest(
  route: CoordinationRoute,
  waitMs: number | undefined,
  headers: Record<string, string>,
): HttpRequest {
  const { method = 'POST', path, members } = route;
  const common = {
    method,
    answerBytesMax: PAGE_BYTES_MAX,
    pool: (waitMs ?? 0) > 0 ? 'polls' : route.pool,
  } as const;
  if (method === 'POST') {
    const body = utf8(toJsonForm({ ...members, waitMs }));
    return { ...common, target: path, headers: { ...headers, 'content-type': 'application/json' }, body };
  }
  const query = Object.entries({ ...members, wait_ms: waitMs }).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${percentEncoded(encodeUtf8(String(value)) ?? EMPTY_BYTES)}`,
  );
  return {
    ...common,
    target: query.length === 0 ? path : `${path}?${query.join('&')}`,
    headers,
    body: undefined,
  };
}

/** @throws HoldfastError for a response that is not from a gateway */
function readResult(answer: HttpAnswer, isWrite: boolean): unknown {
  try {
    const steps = new StrictParser(answer.body, JSON_TEXT_MEMBERS, Number.POSITIVE_INFINITY).document();
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    if (typeof step.value === 'object' && step.value !== null) return fromJsonForm<unknown>(step.value);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw strangerError(answer, isWrite);
}
