/** The `$comment` of a schema whose model has code that can find another value for a missing field than its default. */
export const DERIVES_VALUES = 'holdfast:derives-values';
