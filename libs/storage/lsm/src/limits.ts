/** Largest key. The smallest has 1 byte. */
export const KEY_BYTES_MAX = 65_535;
/** Bytes in a value. */
export const VALUE_BYTES_MAX = 2 ** 28;
/** Bytes of a batch, including record heads. */
export const BATCH_BYTES_MAX = 2 ** 30;
/** Bytes of one group's mark. */
export const MARK_BYTES_MAX = 2 ** 20;
/** The greatest revision. A read at it returns the newest version. */
export const REVISION_MAX: number = Number.MAX_SAFE_INTEGER;
/** Levels of a version, including level 0. */
export const LEVEL_COUNT = 7;
/** The level that holds the oldest data. */
export const BOTTOM_LEVEL = LEVEL_COUNT - 1;
