import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';

const ROOT = join(import.meta.dirname, '..', '..');
/** A call that blocks the process escapes the limit of its test. */
const SCRIPT_MS_MAX = 50_000;

export interface ScriptRun {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Of the stand-ins, each with its arguments: `kind load docker-image …`. */
  readonly calls: readonly string[];
}

/** Runs the scripts of workflows with stand-ins for the programs that need a service, in a temporary directory. */
export class StandIns implements Disposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'holdfast-stand-ins-'));
  readonly #programs = join(this.directory, 'bin');
  readonly #calls = join(this.directory, 'calls');

  /** @param programs by name: the shell commands that each runs after it has recorded its call */
  constructor(programs: Readonly<Record<string, string>>) {
    mkdirSync(this.#programs);
    for (const [name, body] of Object.entries(programs)) {
      const text = `#!/bin/sh\necho "${name} $*" >> '${this.#calls}'\n${body}\n`;
      writeFileSync(join(this.#programs, name), text, { mode: 0o755 });
    }
  }

  /** @param script relative to the root of the repository */
  run(script: string, args: readonly string[], variables: Readonly<Record<string, string>> = {}): ScriptRun {
    writeFileSync(this.#calls, '');
    const { status, stdout, stderr } = spawnSync(process.execPath, [join(ROOT, script), ...args], {
      cwd: this.directory,
      env: {
        PATH: `${this.#programs}${delimiter}${process.env['PATH']}`,
        HOME: this.directory,
        ...variables,
      },
      encoding: 'utf8',
      timeout: SCRIPT_MS_MAX,
    });
    return { status, stdout, stderr, calls: readFileSync(this.#calls, 'utf8').split('\n').slice(0, -1) };
  }

  [Symbol.dispose](): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
