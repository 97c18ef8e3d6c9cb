import { readFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { isatty } from 'node:tty';
import { decodeFile } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import { errorMessage } from '../error-message.ts';

/** A part of a process that takes care of some settings when it is asked to reload them. */
export interface Reloadable {
  /** Without the suffix `_FILE`. */
  readonly variables: readonly string[];
  /** Returns why the present values are not in use; undefined when they are. */
  reload(): Promise<string | undefined>;
}

const RELOADABLES = new Set<Reloadable>();
/** By variable, the files that the settings of this process were read from. */
const READ_FILES = new Map<string, { readonly path: string; readonly text: string }>();

/** @returns removes it again */
export function addReloadable(reloadable: Reloadable): () => void {
  RELOADABLES.add(reloadable);
  return () => void RELOADABLES.delete(reloadable);
}

/** Reads the file of a variable, and remembers its content, so that a reload notices when it has changed. */
export function readSettingFile(variable: string, path: string): string {
  const text = decodeFile(readFileSync(path), path).trimEnd();
  READ_FILES.set(variable, { path, text });
  return text;
}

/**
 * SIGHUP reads all files of settings at once. One log line then says whether all of them are in use, which those that need a
 * restart are only while they are unchanged. A process that writes to a terminal ends instead, because there the signal means
 * that the terminal has been closed.
 */
export function reloadBySignal(log: Pick<Logger, 'info' | 'warn'>): void {
  if (isatty(1)) return;
  process.on('SIGHUP', () => {
    void reloadAll().then((reasons) => {
      if (reasons.length === 0) log.info('reload complete');
      else log.warn({ reasons }, 'reload failed');
    });
  });
}

async function reloadAll(): Promise<readonly string[]> {
  const reloadables = [...RELOADABLES];
  const covered = new Set(reloadables.flatMap(({ variables }) => variables));
  const others = [...READ_FILES].filter(([variable]) => !covered.has(variable));
  const reasons = await Promise.all(
    [
      ...reloadables.map((reloadable) => reloadable.reload()),
      ...others.map(async ([variable, { path, text }]) => {
        // A pipe can be read only once.
        if (!(await stat(path)).isFile() || decodeFile(await readFile(path), path).trimEnd() === text)
          return undefined;
        return `${variable}: its file has changed, which only a restart applies`;
      }),
    ].map((reason) => reason.catch(errorMessage)),
  );
  return [...new Set(reasons.filter((reason) => reason !== undefined))];
}
