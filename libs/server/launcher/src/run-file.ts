import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isAlive, ownIdentity } from '@holdfast/io-node';

/** The running processes, for the tools: written at every change by the process that started them. */
export interface RunFile {
  /** The process that started the others. */
  readonly supervisor: number;
  readonly processes: readonly {
    readonly name: string;
    readonly url: string;
    /** Absent while it does not run. */
    readonly pid?: number;
  }[];
}

interface StoredRunFile extends RunFile {
  /** The identity of the writer. After a reboot or a restart of its container, another process can have its pid. */
  readonly writer: string;
}

const RUN_FILE = 'run.json';

export function writeRunFile(dataDirectory: string, run: RunFile): void {
  const path = join(dataDirectory, RUN_FILE);
  const stored: StoredRunFile = { ...run, writer: ownIdentity() };
  writeFileSync(`${path}.tmp`, `${JSON.stringify(stored, undefined, 2)}\n`);
  renameSync(`${path}.tmp`, path);
}

export function removeRunFile(dataDirectory: string): void {
  rmSync(join(dataDirectory, RUN_FILE), { force: true });
}

/** The record of the running cluster; undefined when there is none, or when its writer has ended. */
export function readRunFile(dataDirectory: string): RunFile | undefined {
  try {
    const { writer, ...run } = JSON.parse(
      readFileSync(join(dataDirectory, RUN_FILE), 'utf8'),
    ) as StoredRunFile;
    return isAlive(writer) ? run : undefined;
  } catch {
    return undefined;
  }
}
