import { backoffCeilingMs } from '@holdfast/io';
import { REVISIONS_PER_MS, WRITE_WINDOW_STEP } from '@holdfast/wire';

/** How much later than expected an attempt may be executed, in milliseconds. Rounding takes away up to half of it. */
const WINDOW_MS = 1024;
/** The longest round trip that counts as the usual delay of a write, in milliseconds. */
const ROUND_TRIP_MS_MAX = 2000;
/** The estimate stops this long after the last response, because the local clock drifts. Milliseconds. */
const EXTRAPOLATED_MS_MAX = 60_000;
/** More than the clocks of two nodes that lead ranges can differ, in milliseconds. */
const CLOCKS_APART_MS_MAX = 2000;
/** Each expired attempt of a write doubles its window, up to the cap. */
const WINDOW_BACKOFF_MS = { base: WINDOW_MS, cap: 64 * WINDOW_MS };

/** The state of one write across its attempts. */
export interface WindowedWrite {
  /** The bound of the current attempt: see `WriteWindow`. */
  beforeRevision: number;
  /** The highest bound of the attempts with an unknown outcome; 0 = none. */
  afterRevision: number;
  /** Monotonic time at which the current attempt began, in milliseconds. */
  attemptAtMs: number;
  /** The number of attempts that ended with `HF_WRITE_EXPIRED`. */
  expirations: number;
}

/**
 * Chooses the `WriteWindow` of each attempt from the revisions in earlier responses and the monotonic clock. The wall clock is
 * never used, and a wrong estimate cannot reorder writes: if it is too low, the attempt expires and corrects it; if it is too
 * high, a retry waits longer.
 */
export class WriteWindows {
  /** An attempt that began at `#atMs` was executed at this revision; 0 = nothing is known yet. */
  #revision = 0;
  #atMs = 0;

  /** A revision that every range has passed; 0 while nothing is known. */
  get pastRevision(): number {
    return passedByAllRanges(this.#revision);
  }

  /** The bound for an attempt that begins now. */
  next(
    { afterRevision, expirations }: Pick<WindowedWrite, 'afterRevision' | 'expirations'>,
    nowMs: number,
  ): number {
    const elapsedMs = this.#revision === 0 ? 0 : Math.min(nowMs - this.#atMs, EXTRAPOLATED_MS_MAX);
    const expected = Math.max(afterRevision, this.#revision + elapsedMs * REVISIONS_PER_MS);
    // The first expiry usually means that there was no estimate, not that the path is slow.
    const windowMs = backoffCeilingMs(WINDOW_BACKOFF_MS, Math.max(0, expirations - 1));
    const bound = Math.min(expected + windowMs * REVISIONS_PER_MS, Number.MAX_SAFE_INTEGER);
    return bound - (bound % WRITE_WINDOW_STEP);
  }

  /** The current attempt of `write` was applied at `revision`, or has expired at it. */
  executed(write: WindowedWrite, revision: number, nowMs: number): void {
    if (revision === 0) return;
    this.#revision = revision;
    // A retry may have waited for its window to begin, which says nothing about the path.
    this.#atMs = write.afterRevision > 0 ? nowMs : Math.max(write.attemptAtMs, nowMs - ROUND_TRIP_MS_MAX);
  }
}

/** The highest revision that every range has passed when one of them has reached `revision`. */
export function passedByAllRanges(revision: number): number {
  return Math.max(0, revision - CLOCKS_APART_MS_MAX * REVISIONS_PER_MS);
}

/** The current attempt has an unknown outcome, so all further ones must be ordered after it. */
export function supersedeAttempt(write: WindowedWrite): void {
  write.afterRevision = Math.max(write.afterRevision, write.beforeRevision);
}
