import { type ErrorCode, HoldfastError, isVerdict, type Outcome } from '@holdfast/wire';

/** A failed operation and the results of its earlier attempts. */
export interface Tried {
  readonly isWrite: boolean;
  readonly idempotent: boolean;
  readonly maybeApplied: boolean;
}

/** Rejections of a handshake that are the same for every attempt and every node. */
export const FATAL: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'HF_UNAUTHENTICATED',
  'HF_FORBIDDEN',
  'HF_WRONG_CLUSTER',
  'HF_VERSION_MISMATCH',
]);
/** Errors that are caused by the node, not by the operation. */
export const NODE_ERRORS: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['HF_UNAVAILABLE']);
/** Responses of a node that is currently not able to lead. */
export const LEADER_ERRORS: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['HF_UNAVAILABLE', 'HF_NO_QUORUM']);

/**
 * The error with which an operation ends. An earlier try may have been applied, so `not_applied` of the last one is not
 * final. The exception is a result that is stored under an idempotency key: it applies to every try, including those in
 * progress.
 *
 * @param proxy see `ClientOptions.proxy`
 */
export function finalError(op: Tried, error: HoldfastError, proxy: boolean): HoldfastError {
  const outcome = finalOutcome(op, error);
  if (proxy && FATAL.has(error.code)) {
    const detail = `a node rejected this client: ${error.message}`;
    return new HoldfastError('HF_UNAVAILABLE', { outcome, detail, cause: error });
  }
  return outcome === error.outcome ? error : withOutcome(error, outcome);
}

function finalOutcome(op: Tried, { code, outcome }: HoldfastError): Outcome {
  if (!op.isWrite) return 'not_applied';
  if (!op.maybeApplied || outcome !== 'not_applied') return outcome;
  return op.idempotent && isVerdict({ code }) ? 'not_applied' : 'unknown';
}

/** The error of calls after `close`. */
export function closedError(): HoldfastError {
  return new HoldfastError('HF_CANCELLED', { outcome: 'not_applied', detail: 'the client is closed' });
}

/** The error of a call that is aborted before it is sent. */
export function cancelledError(cause: unknown): HoldfastError {
  return new HoldfastError('HF_CANCELLED', { outcome: 'not_applied', cause });
}

/** Whether the error is the result of a call, which the cluster has processed, and not a sign that it could not do so. */
export function isAnswer({ code, retryable }: HoldfastError): boolean {
  return retryable ? code === 'HF_CONFLICT' : code !== 'HF_CANCELLED';
}

/** Whether the call has had no effect, and has only come too early. */
export function isRefusal(error: HoldfastError): boolean {
  return error.outcome === 'not_applied' && (error.code === 'HF_OVERLOADED' || isRateLimit(error));
}

/** Unlike a rate limit, a full quota has no `retryAfterMs`. */
export function isRateLimit({ code, retryAfterMs = 0 }: HoldfastError): boolean {
  return code === 'HF_QUOTA_EXCEEDED' && retryAfterMs > 0;
}

/** The same error with another outcome. */
function withOutcome(error: HoldfastError, outcome: Outcome): HoldfastError {
  const { detail, retryAfterMs, revision, leaderHint } = error;
  return new HoldfastError(error.code, {
    outcome,
    cause: error,
    ...(detail === undefined ? {} : { detail }),
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    ...(revision === undefined ? {} : { revision }),
    ...(leaderHint === undefined ? {} : { leaderHint }),
  });
}
