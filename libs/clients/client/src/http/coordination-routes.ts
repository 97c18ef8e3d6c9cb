import {
  fromJsonForm,
  JSON_TEXT_MEMBERS,
  toJsonForm,
  toSnakeCase,
  type WriteOptions,
} from '@holdfast/coordination';
import { EMPTY_BYTES, encodeUtf8, type Random, utf8 } from '@holdfast/io';
import { StrictParser } from '@holdfast/json';
import type { HttpAnswer, HttpRequest } from './http-exchange.ts';
import { generateKeyHeaders, idempotencyHeaders, PAGE_BYTES_MAX, percentEncoded } from './rest-request.ts';
import type { Routes } from './routes.ts';

export interface CoordinationRoute {
  /** Default `POST`. */
  readonly method?: 'GET' | 'PUT' | 'DELETE';
  readonly path: string;
  /** The body of a `POST` or a `PUT`, or the query of a `GET`. */
  readonly members?: Readonly<Record<string, unknown>>;
  /** How long the gateway may wait, in milliseconds. The deadline comes in addition. */
  readonly waitMs?: number | undefined;
  /**
   * Why a change can be sent again after an unknown outcome. `recorded`: it takes an idempotency key. Without this, it is repeated
   * only when it has had no effect.
   */
  readonly repetition?: 'safe' | 'recorded';
  /** It is not retried, but has an idempotency key because proxies repeat requests. */
  readonly recognizesCopies?: true;
  /** A revision from before the call, which is sent with a retry after an unknown outcome: see `Operation.repeatedSince`. */
  readonly getSinceRevision?: () => number;
  /** Sent as `If-Match`. */
  readonly ifVersion?: number | undefined;
  readonly pool?: 'renewals';
  readonly canPipeline?: true;
}

/** The requests of `RestCoordination`, whose members are in snake case. */
export class CoordinationRoutes {
  readonly #routes: Routes;
  readonly #random: Random;

  constructor(routes: Routes, random: Random) {
    this.#routes = routes;
    this.#random = random;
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
    const { waitMs = 0, repetition, getSinceRevision } = route;
    const headers =
      repetition === 'recorded' || route.recognizesCopies === true ? this.#identify(options) : {};
    if (route.ifVersion !== undefined) headers['if-match'] = `"${route.ifVersion}"`;
    return await this.#routes.send(
      {
        isWrite: route.method !== 'GET',
        idempotent: repetition !== undefined,
        getSinceRevision,
        // A busy lock is the result of the request, whose wait is over.
        finalCode: 'HF_LOCK_BUSY',
        isExemptFromBudget: waitMs > 0 || route.pool !== undefined,
        toTimeoutMs: (deadlineMs) => Math.max(0, waitMs) + deadlineMs,
        // A request that waits keeps its place in the queue of a lock, so a later attempt must wait too.
        encode: (elapsedMs) =>
          toRequest(route, waitMs > 0 ? Math.max(1, waitMs - elapsedMs) : route.waitMs, headers),
        decode(answer, retriedAfterMs) {
          const result = readResult(answer);
          return result === undefined ? undefined : { result: result as T, retriedAfterMs };
        },
      },
      options,
    );
  }

  /** The header fields for the idempotency key of the caller, or for one that is generated for this call. */
  #identify(options: WriteOptions): Record<string, string> {
    const { idempotencyKey = EMPTY_BYTES, deadlineMs = this.#routes.deadlineMs } = options;
    if (idempotencyKey.length > 0) return idempotencyHeaders(options);
    return generateKeyHeaders(this.#random, deadlineMs);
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
    canPipeline: route.canPipeline,
    pool: (waitMs ?? 0) > 0 ? 'polls' : route.pool,
  } as const;
  if (method === 'POST' || method === 'PUT') {
    const body = utf8(toJsonForm({ ...members, waitMs }));
    return { ...common, target: path, headers: { ...headers, 'content-type': 'application/json' }, body };
  }
  const query = Object.entries({ ...members, waitMs }).flatMap(([name, value]) =>
    value === undefined
      ? []
      : `${toSnakeCase(name)}=${percentEncoded(encodeUtf8(String(value)) ?? EMPTY_BYTES)}`,
  );
  return {
    ...common,
    target: query.length === 0 ? path : `${path}?${query.join('&')}`,
    headers,
    body: undefined,
  };
}

/** Undefined for a response that is not from a gateway. */
function readResult(answer: HttpAnswer): unknown {
  try {
    const steps = new StrictParser(answer.body, JSON_TEXT_MEMBERS, Number.POSITIVE_INFINITY).document();
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    if (typeof step.value === 'object' && step.value !== null) return fromJsonForm<unknown>(step.value);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  return undefined;
}
