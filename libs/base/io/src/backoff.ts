import { type Random, randomFraction } from './random.ts';

/** Parameters of a back-off, in milliseconds. */
export interface BackoffRange {
  readonly base: number;
  readonly cap: number;
}

/** Longest delay before attempt `attempt` (0 is the first): doubles from `base` up to `cap`. */
export function backoffCeilingMs(range: BackoffRange, attempt: number): number {
  return Math.min(range.cap, range.base * 2 ** Math.min(attempt, 30));
}

/**
 * Exponential back-off with full jitter: uniform between 0 and the longest delay, so that clients that failed together
 * do not retry together (Brooker, "Exponential Backoff And Jitter", 2015).
 */
export function fullJitterMs(range: BackoffRange, attempt: number, random: Random): number {
  return backoffCeilingMs(range, attempt) * randomFraction(random);
}

/** Likewise, but at least half of the longest delay. */
export function equalJitterMs(range: BackoffRange, attempt: number, random: Random): number {
  return backoffCeilingMs(range, attempt) * (0.5 + randomFraction(random) / 2);
}
