import { PROTOCOL_VERSION_MAX } from '@holdfast/wire';

/**
 * A version of the format of commands. Logs keep entries of older versions, so their meaning never changes. A range
 * changes to a new version when all its members can read it, and never back: see `upgradeCommands`.
 */
export type CommandVersion = number;
/** The newest version that this release reads and writes. A node with protocol version n reads commands up to version n. */
export const COMMAND_VERSION_MAX: CommandVersion = PROTOCOL_VERSION_MAX;
/** The oldest version that this release reads. A data directory of a lower one is refused before its log is opened. */
export const COMMAND_VERSION_MIN: CommandVersion = 6;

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
  if (!Number.isInteger(version) || version < COMMAND_VERSION_MIN || version > COMMAND_VERSION_MAX)
    throw new NewerFormatError(`a command of version ${version}`);
  return version;
}
