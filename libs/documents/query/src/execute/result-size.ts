/**
 * A page ends when its rows have this many characters. Together with the longest row, and with three bytes per
 * character, it fits into a frame.
 */
export const RESULT_CHARS_ENOUGH = 2 * 1024 * 1024;
/**
 * Longest row of a result, in characters.
 *
 * A document has at most a third of that.
 */
export const ROW_CHARS_MAX = 3 * 1024 * 1024;
