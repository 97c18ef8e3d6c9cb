/** Ends the `$comment` of a schema whose model has code that can find another value for a missing field than its default. */
export const DERIVES_VALUES = 'holdfast:derives-values';

/**
 * Begins the `$comment` of a subschema with something that decides how its model reads a value, and that no keyword expresses. Any text
 * can follow. A migration has a gap if a subschema gets such a comment, changes it or loses it.
 */
export const READ_RULE_PREFIX = 'holdfast:reads ';

/** Begins the `$comment` of an object whose model refuses to read an unknown field. `additionalProperties` only describes what it writes. */
export const READS_STRICTLY = `${READ_RULE_PREFIX}strictly`;

/** Begins the `$comment` of an enum whose members are stored as numbers. Each follows as `name=number`, after a space. */
export const ENUM_MEMBERS_PREFIX = `${READ_RULE_PREFIX}members`;
