import { enableCompileCache } from 'node:module';
import { isatty } from 'node:tty';

/** A process that ends by a signal has this code plus the number of the signal. */
const BY_SIGNAL = 128;
const SIGTERM = 15;

const end = (): void => process.exit(BY_SIGNAL + SIGTERM);

/**
 * Loads and runs the program of a process. Its modules are compiled once on each machine, which halves the time of later
 * starts. Until {@link launched}, SIGTERM ends the process: the first process of a container ignores a signal without a
 * handler, and would run until it is killed.
 *
 * The file that calls this imports nothing else: imports are loaded before its first line.
 */
export async function launch(load: () => Promise<unknown>): Promise<void> {
  process.on('SIGTERM', end);
  // A request to reload the settings, which are not read yet: see `reloadBySignal`.
  if (!isatty(1)) process.on('SIGHUP', () => undefined);
  enableCompileCache();
  await load();
}

/** From now on, the program itself handles signals. */
export function launched(): void {
  process.off('SIGTERM', end);
}
