import { decodeUtf8, type Revision, utf8 } from '@holdfast/io';
import {
  type ErrorCode,
  ERRORS,
  type HoldfastError,
  type Outcome,
  type UniqueValueConflict,
  isErrorCode,
} from '@holdfast/wire';
import { GatewayError, NO_RESPONSE } from './gateway-error.ts';
import type { HttpAnswer, HttpFailure } from './http-exchange.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

const OUTCOMES: readonly Outcome[] = ['applied', 'not_applied', 'unknown'];

/** The error code for a status without a problem document. */
const CODE_OF_STATUS: Readonly<Record<number, ErrorCode>> = {
  401: 'HF_UNAUTHENTICATED',
  403: 'HF_FORBIDDEN',
  404: 'HF_NOT_FOUND',
  408: 'HF_TIMEOUT',
  429: 'HF_OVERLOADED',
  502: 'HF_UNAVAILABLE',
  503: 'HF_UNAVAILABLE',
  504: 'HF_UNAVAILABLE',
};

/** With these statuses, a proxy refuses a request instead of passing it on. Others, such as 408 and 499, can follow after it has. */
const REFUSALS: ReadonlySet<number> = new Set([
  400, 401, 403, 404, 405, 407, 411, 413, 414, 415, 421, 429, 431,
]);

/** The error of a failed request. @param writes whether the request is a write */
export function errorOfAnswer(answer: HttpAnswer, writes: boolean): HoldfastError {
  const retryAfterMs = 1000 * Number(answer.header('retry-after') ?? 0);
  return errorOfProblem(parseJson(answer.body), retryAfterMs) ?? strangerError(answer, writes);
}

/** The error in a problem document (RFC 9457); undefined unless it has a code of Holdfast. */
export function errorOfProblem(
  problem: JsonObject | undefined,
  retryAfterMs: number,
): HoldfastError | undefined {
  const { code, outcome, detail, revision, conflict, retryable } = problem ?? {};
  if (problem === undefined || typeof code !== 'string' || !code.startsWith('HF_')) return undefined;
  if (!isErrorCode(code)) return errorOfLaterRelease(problem, retryAfterMs);
  const status = ERRORS[code].status;
  return new GatewayError(
    code,
    { status, problem },
    {
      outcome: OUTCOMES.find((known) => known === outcome) ?? 'unknown',
      // A refusal can be permanent although its code is usually temporary.
      ...(retryable === false && outcome === 'not_applied' && { retryable }),
      ...(typeof detail === 'string' && { detail }),
      ...(Number.isSafeInteger(revision) && { revision: revision as Revision }),
      ...(retryAfterMs > 0 && { retryAfterMs }),
      ...(typeof conflict === 'object' &&
        conflict !== null && { conflict: parseConflict(conflict as JsonObject) }),
    },
  );
}

/** An unknown code is replaced by a general one. The error keeps its outcome, and is retried only if the gateway allows that. */
function errorOfLaterRelease(problem: JsonObject, retryAfterMs: number): HoldfastError {
  const { code, status, outcome, title, detail = title } = problem;
  const retryable = problem['retryable'] === true;
  return new GatewayError(
    retryable ? 'HF_UNAVAILABLE' : 'HF_INTERNAL',
    { status: Number(status), problem },
    {
      outcome: OUTCOMES.find((known) => known === outcome) ?? 'unknown',
      retryable,
      retryAfterMs: retryAfterMs || undefined,
      detail: `${String(code)}: ${String(detail)}`,
    },
  );
}

function parseConflict({ index, keyspace, key }: JsonObject): UniqueValueConflict {
  return {
    index: String(index),
    keyspace: String(keyspace),
    key: typeof key === 'string' ? utf8(key) : undefined,
  };
}

/**
 * The error for a response that is not from a gateway, but from something between. Unless that has refused the request, the outcome
 * of a write is unknown.
 */
export function strangerError({ status }: HttpAnswer, writes: boolean): HoldfastError {
  const code = CODE_OF_STATUS[status] ?? (status >= 400 && status < 500 ? 'HF_BAD_REQUEST' : 'HF_PROTOCOL');
  const outcome = REFUSALS.has(status) || !writes ? 'not_applied' : 'unknown';
  return new GatewayError(code, { status }, { outcome, detail: `HTTP ${status} without a problem document` });
}

/**
 * The error of a request without a response. A request that was not sent had no effect; otherwise the outcome is
 * unknown.
 */
export function errorOfFailure({ sent, reason }: HttpFailure, writes: boolean): HoldfastError {
  if (!sent) {
    return new GatewayError('HF_UNAVAILABLE', NO_RESPONSE, {
      outcome: 'not_applied',
      detail: `the gateway cannot be reached: ${reason.message}`,
      cause: reason,
    });
  }
  return new GatewayError('HF_CONNECTION_LOST', NO_RESPONSE, {
    outcome: writes ? 'unknown' : 'not_applied',
    detail: `the connection to the gateway ended: ${reason.message}`,
    cause: reason,
  });
}

/** The body as an object, or undefined. */
export function parseJson(body: Uint8Array): JsonObject | undefined {
  return jsonIn(decodeUtf8(body) ?? '');
}

/** The text as an object, or undefined. */
export function jsonIn(text: string): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as JsonObject) : undefined;
  } catch {
    return undefined;
  }
}
