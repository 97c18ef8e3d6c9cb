/** Most steps of work to validate one document. A document needs about three for each byte, and more where patterns or alternatives apply. */
export const VALIDATION_STEPS_MAX = 2 ** 23;
/** States that one document may add to the caches of patterns. Adding one takes several times as long as its steps. */
const CACHE_FILLS = 512;

/** The validation of a document has exceeded a limit. */
export class LimitError extends Error {}

/**
 * Counts the work of one validation. The count depends only on the schema and the document, and never on a cache, because
 * replicas must agree on whether it has exceeded the limit.
 */
export class Meter {
  steps = 0;
  /** Affects only the speed. */
  cacheFills: number = CACHE_FILLS;

  /** @throws LimitError */
  charge(steps: number): void {
    this.steps += steps;
    if (this.steps > VALIDATION_STEPS_MAX)
      throw new LimitError(`it must be validated within ${VALIDATION_STEPS_MAX} steps of work`);
  }
}
