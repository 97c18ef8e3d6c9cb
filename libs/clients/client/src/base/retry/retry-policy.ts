import { ERRORS, type ErrorCode, type Outcome } from '@holdfast/wire';
import { REFUSED_ATTEMPT_MS } from '../limits.ts';

/** The state after a failed attempt. */
export interface RetryInput {
  readonly code: ErrorCode;
  /** The outcome of this attempt. */
  readonly outcome: Outcome;
  readonly write: boolean;
  /** The write has an idempotency key, so a repetition is applied once. */
  readonly idempotent: boolean;
  /** Number of attempts including this one, without redirects. */
  readonly attempts: number;
  readonly attemptsMax: number;
  /** Time until the deadline, in milliseconds. */
  readonly remainingMs: number;
  /** Delay by back-off, in milliseconds. */
  readonly backoffMs: number;
  /** Delay requested by the node, in milliseconds; 0 = none. */
  readonly retryAfterMs: number;
}

type GiveUpReason = 'not-retryable' | 'unsafe' | 'attempts' | 'deadline';

export type RetryChoice =
  | { readonly kind: 'retry'; readonly delayMs: number }
  | { readonly kind: 'give-up'; readonly reason: GiveUpReason };

const NOT_RETRYABLE: RetryChoice = { kind: 'give-up', reason: 'not-retryable' };
const UNSAFE: RetryChoice = { kind: 'give-up', reason: 'unsafe' };
const ATTEMPTS: RetryChoice = { kind: 'give-up', reason: 'attempts' };
const DEADLINE: RetryChoice = { kind: 'give-up', reason: 'deadline' };

/**
 * Whether a repetition can never apply an operation twice (ADR 0007): reads, writes that certainly had no effect, and writes
 * with an idempotency key.
 */
export function isSafeToResend(write: boolean, outcome: Outcome, idempotent: boolean): boolean {
  return !write || outcome === 'not_applied' || idempotent;
}

/**
 * Decides between a retry and failure, by safety, usefulness and time. A wait that exceeds the deadline is not started,
 * so that the caller gets the actual reason early.
 */
export function chooseRetry(input: RetryInput): RetryChoice {
  if (!ERRORS[input.code].retryable) return NOT_RETRYABLE;
  if (!isSafeToResend(input.write, input.outcome, input.idempotent)) return UNSAFE;
  // An overload ends by itself, and the operation has not begun: only the deadline and the retry budget count.
  if (input.attempts >= input.attemptsMax && input.code !== 'HF_OVERLOADED') return ATTEMPTS;
  const delayMs = input.retryAfterMs > 0 ? input.retryAfterMs + input.backoffMs : input.backoffMs;
  // An attempt that the deadline cuts short would turn a refusal, after which a call can wait for its turn, into an unknown outcome.
  if (delayMs + Math.min(input.retryAfterMs, REFUSED_ATTEMPT_MS) >= input.remainingMs) return DEADLINE;
  return { kind: 'retry', delayMs };
}
