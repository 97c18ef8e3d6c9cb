/** At first, a range pauses after each step for this multiple of the time that the step took. */
const REST_SHARE = 5;
/** In milliseconds. */
const REST_MS_MAX = 300;
/** After this many milliseconds the steps follow each other without a pause. */
const HURRY_MS = 120_000;

/**
 * The pause after a step of a split while clients use the range, in milliseconds. Clients should notice little of the
 * copies, but their writes add local keys: the pauses shrink with time, so that the steps catch up.
 *
 * @param stepMs from the proposal of the step until it was applied
 * @param elapsedMs since the first step
 */
export function restAfterStep(stepMs: number, elapsedMs: number): number {
  return Math.min(REST_MS_MAX, REST_SHARE * stepMs) * Math.max(0, 1 - elapsedMs / HURRY_MS);
}
