/** Revisions in one millisecond of cluster time. */
export const REVISIONS_PER_MS = 4096;

/** The bounds of a {@link WriteWindow} are multiples of this many revisions (512 ms), so that each fits into 32 bits. */
export const WRITE_WINDOW_STEP: number = 2 ** 21;

/**
 * The revisions that one attempt of a write may get in a leaderless keyspace. Each retry begins where the previous attempt
 * ends, so a delayed copy of a write is either rejected or ordered before the attempt that was acknowledged (ADR 0052).
 * Keyspaces with Raft ignore the window, because they deduplicate retries by idempotency key.
 */
export interface WriteWindow {
  /** The write fails with `HF_WRITE_EXPIRED` unless its revision is below this one, rounded down to a step. 0: no bound. */
  readonly beforeRevision?: number | undefined;
  /**
   * The `beforeRevision` of the latest attempt whose outcome is unknown, rounded up to a step. The write waits until it can get a
   * higher revision, and supersedes the earlier attempts. 0: there is no such attempt.
   */
  readonly afterRevision?: number | undefined;
}
