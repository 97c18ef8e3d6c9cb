/** What follows an attempt that has conflicted with other writes (ADR 0174). It is pure: the loop has the clock and the mutex. */
import { fullJitterMs, type Random, type Revision } from '@holdfast/io';
import { type HoldfastError, RESERVATION_MS } from '@holdfast/wire';

/**
 * The delay before an attempt (full jitter). It begins at the duration of the attempt that has failed, within `base` and `baseMax`, and
 * doubles up to `attemptsMax` times that duration, or up to `cap`.
 */
const TRANSACTION_RETRY_MS = { base: 2, baseMax: 500, attemptsMax: 64, cap: 4000 } as const;
/** Most consecutive attempts of a transaction that begin without a delay, and reuse the results that have held. */
const TRANSACTION_REPAIRS_MAX = 3;
/**
 * When one of these attempts of a transaction fails, the leaders reserve what it has read for the next one. After the last, reservations
 * evidently do not help, for example because the caller may not write the contended key.
 */
const RESERVING_ATTEMPTS = { first: 3, last: 18 } as const;

/** Why an attempt has had no effect. */
export interface Conflict {
  /** Names what was contended. The retries of one process take turns for it. */
  readonly key?: string | undefined;
  readonly cause?: HoldfastError | undefined;
  /** The revision of a failed commit with writes. */
  readonly failedAt?: Revision | undefined;
  /** Some of its results have held, and the next attempt can skip their statements. */
  readonly canReuse?: boolean | undefined;
  /**
   * Why the next attempt needs no delay:
   *
   * - `avoided`: it cannot have the same conflict.
   * - `reserved`: other writes wait for it.
   * - `queued`: only one of the competitors can succeed at a time, so it waits for its turn, and keeps that.
   */
  readonly remedy?: 'avoided' | 'reserved' | 'queued' | undefined;
}

/** All that an attempt knows of the earlier ones. */
export interface History<C extends Conflict = Conflict> {
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** That of the attempt before it. */
  readonly conflict?: C | undefined;
  /** The consecutive attempts that have reused results, including this one. */
  readonly reuses: number;
  readonly delays: number;
  /** The revision of the first failed commit, which is the age of the transaction. */
  readonly firstFailedAt?: Revision | undefined;
}

export const FIRST_ATTEMPT: History<never> = { attempt: 1, reuses: 0, delays: 0 };

export interface Circumstances {
  /** The duration of the failed attempt. */
  readonly tookMs: number;
  readonly leftMs: number;
  /** No other retry of this process has the turn for the contended key. */
  readonly hasTurn: boolean;
}

export interface Retry<C extends Conflict> {
  readonly history: History<C>;
  readonly delayMs: number;
  /** It waits for its turn after the delay. */
  readonly needsTurn: boolean;
}

/** Undefined: give up. */
export function chooseRetry<C extends Conflict>(
  before: History<C>,
  conflict: C,
  { tookMs, leftMs, hasTurn }: Circumstances,
  random: Random,
): Retry<C> | undefined {
  const { baseMax, attemptsMax, cap } = TRANSACTION_RETRY_MS;
  const base = Math.min(baseMax, Math.max(TRANSACTION_RETRY_MS.base, tookMs));
  // A commit that is still under way at the deadline has an unknown outcome, so no attempt begins just before it.
  const spareMs = leftMs - 2 * base;
  if (spareMs < 0) return undefined;
  const { attempt, reuses, delays, firstFailedAt = conflict.failedAt } = before;
  const history = { attempt: attempt + 1, conflict, reuses: 0, delays, firstFailedAt };
  if (conflict.remedy !== undefined) return { history, delayMs: 0, needsTurn: conflict.remedy === 'queued' };
  // The snapshot of the results ages, so they are reused at once or not at all.
  if (conflict.canReuse === true && hasTurn && reuses < TRANSACTION_REPAIRS_MAX)
    return { history: { ...history, reuses: reuses + 1 }, delayMs: 0, needsTurn: false };
  // Transactions that have failed together must not retry together. They overlap for as long as an attempt takes.
  const delayMs = fullJitterMs({ base, cap: Math.min(attemptsMax * base, cap, spareMs / 4) }, delays, random);
  return { history: { ...history, delays: delays + 1 }, delayMs, needsTurn: true };
}

/**
 * The `retryOf` with which a commit asks for a reservation; undefined if it does not.
 *
 * @param readMs how long the attempt has taken so far. A slow one would only delay others, and then find its reservation expired
 */
export function chooseReservation({ attempt, firstFailedAt }: History, readMs: number): Revision | undefined {
  const { first, last } = RESERVING_ATTEMPTS;
  return attempt >= first && attempt <= last && readMs < RESERVATION_MS ? firstFailedAt : undefined;
}
