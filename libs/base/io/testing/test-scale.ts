/**
 * The one scale factor of the tests: docs/TESTING.md#scale. A unit test must import this module itself, and not only through a
 * fixture, because CI finds the files that it repeats at the full scale by that import.
 */
const SCALE = Number(process.env['HOLDFAST_TEST_SCALE'] ?? 1);
if (!(SCALE > 0)) throw new Error('HOLDFAST_TEST_SCALE must be a positive number.');

/** The number of cases for this run, which is at least one. @param count at the full scale */
export function scaled(count: number): number {
  return Math.ceil(count * SCALE);
}

export const IS_FULL_SCALE: boolean = SCALE >= 1;

/** The options of an expensive test that has no number of cases. The mark tells the reporter that a later stage runs the test. */
export const FULL_SCALE_ONLY: object = IS_FULL_SCALE ? {} : { skip: true, meta: { isBeyondScale: true } };
