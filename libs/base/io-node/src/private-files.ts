import { statSync } from 'node:fs';
import { platform } from 'node:process';

/** Only the user of the process may read stored data. */
export const PRIVATE_FILE_MODE = 0o600;
export const PRIVATE_DIRECTORY_MODE = 0o700;

/**
 * The mode of a directory that other users may enter or list, in the notation of `chmod`: `755`. Undefined when it is
 * private or missing, or when the system has no modes.
 */
export function modeForOthers(directory: string): string | undefined {
  if (platform === 'win32') return undefined;
  const mode = (statSync(directory, { throwIfNoEntry: false })?.mode ?? 0) & 0o777;
  return (mode & 0o077) === 0 ? undefined : mode.toString(8).padStart(3, '0');
}
