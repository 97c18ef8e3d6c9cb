/** The newest version of the formats that this release reads and writes. */
export const COMMAND_VERSION_MAX = 5;
/**
 * Versions of the format. Logs still have entries of version 1, the first build, so their meaning never changes. A
 * range changes to a new version when all its members can read it, and never back: see `Proposals.upgrade`.
 */
export type CommandVersion = 1 | 2 | 3 | 4 | typeof COMMAND_VERSION_MAX;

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
  if (!isCommandVersion(version)) throw new NewerFormatError(`a command of version ${version}`);
  return version;
}

function isCommandVersion(version: number): version is CommandVersion {
  return Number.isInteger(version) && version >= 1 && version <= COMMAND_VERSION_MAX;
}
