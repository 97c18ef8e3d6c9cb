/** The one scale factor of the tests: docs/TESTING.md#scale. */
const SCALE = Number(process.env['HOLDFAST_TEST_SCALE'] ?? 1);
if (!(SCALE > 0)) throw new Error('HOLDFAST_TEST_SCALE must be a positive number.');

/** The number of cases for this run, which is at least one. @param count at the full scale */
export function scaled(count: number): number {
  return Math.ceil(count * SCALE);
}

export const IS_FULL_SCALE: boolean = SCALE >= 1;

/** The size of a simulated cluster for tests that do not depend on replication. */
export const SCALED_NODES: number = IS_FULL_SCALE ? 3 : 1;

/** The options of an expensive test that has no number of cases. `npm test` omits it, and CI selects it by this tag. */
export const FULL_SCALE_ONLY: object = { tags: ['full-scale-only'], ...(!IS_FULL_SCALE && { skip: true }) };
