import { PROTOCOL_VERSION_MAX } from '@holdfast/wire';

/**
 * A version of the format of commands. Logs keep entries of older versions, so their meaning never changes. A range
 * changes to a new version when all its members can read it, and never back: see `upgradeCommands`.
 */
export type CommandVersion = number;
/** The newest version that this release reads and writes. A node with protocol version n reads commands up to version n. */
export const COMMAND_VERSION_MAX: CommandVersion = PROTOCOL_VERSION_MAX;
/** Once a range has applied a command of this version, it stores the outcomes of writes by their client session. */
export const SESSIONS_VERSION: CommandVersion = 2;
/** From this version, replicas evaluate patches and expressions on documents when they apply an entry. */
export const DOCUMENTS_VERSION: CommandVersion = 3;
/**
 * From this version, each index of a range has a record of its own, replicas refuse a command that would exceed the limits of
 * a descriptor, and the node log can have rewritten entries.
 */
export const INDEX_MARKS_VERSION: CommandVersion = 5;
/** From this version, a range remembers the highest id of a dropped index. */
export const DROPPED_INDEXES_VERSION: CommandVersion = 5;
/** From this version, an index can be global. */
export const GLOBAL_INDEXES_VERSION: CommandVersion = 5;
/** From this version, increments round their sums as SQL does. */
export const ROUNDED_SUMS_VERSION: CommandVersion = 5;
/** From this version, stored values can be marked as plain JSON. */
export const PLAIN_JSON_VERSION: CommandVersion = 5;
/** From this version, a keyspace can have a schema, which replicas enforce. */
export const SCHEMAS_VERSION: CommandVersion = 5;
/** From this version, indexes and the conditions of writes can compare times by their instants. */
export const COLLATIONS_VERSION: CommandVersion = 5;

/**
 * A newer release has written this, and its effect is unknown here. Other replicas have applied it, so the node ends instead
 * of skipping it.
 */
export class NewerFormatError extends Error {
  override readonly name = 'NewerFormatError';

  /** @param found `a command of version 9` */
  constructor(found: string) {
    super(`the data have ${found}, which this release cannot read: start a newer release`);
  }
}

/** @throws NewerFormatError */
export function toCommandVersion(version: number): CommandVersion {
  if (!Number.isInteger(version) || version < 1 || version > COMMAND_VERSION_MAX)
    throw new NewerFormatError(`a command of version ${version}`);
  return version;
}
