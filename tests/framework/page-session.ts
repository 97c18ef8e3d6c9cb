import { execFile, spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { iterateBlocks, findExamples, type PageExample } from './page-examples.ts';
import { expectOutput } from './page-output.ts';
import { ROOT } from './launched-cluster.ts';

const PACKAGE = join(ROOT, 'packages', 'server');
const END = '-- end of a block';
const PAGE_MS_MAX = 400_000;
export const run = promisify(execFile);

/** A page for operators as one session of a shell: each block continues after the one before. */
export class PageSession {
  readonly #files: readonly string[];
  readonly page: string;
  readonly directory: string = mkdtempSync(join(tmpdir(), 'holdfast-operations-'));

  /** @param names of files in `docs/operations`, each of which continues the one before */
  constructor(...names: readonly string[]) {
    this.#files = names.map((name) => join(ROOT, 'docs', 'operations', name));
    this.page = this.#files.map((file) => readFileSync(file, 'utf8')).join('\n');
  }

  /** Makes the command `holdfast` for the examples, from the build of `npm run package`. */
  prepare(): void {
    const command = join(this.directory, 'holdfast');
    const program = join(PACKAGE, 'dist', 'holdfast.js');
    writeFileSync(command, `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`);
    chmodSync(command, 0o755);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  /**
   * Runs all blocks, and compares what they print with the page.
   *
   * @param after called with the heading of each block that has printed its output; the next block waits for it
   */
  async check(after?: (title: string) => Promise<void> | undefined): Promise<void> {
    const examples = findExamples(this.page, 'bash');
    expect(examples.length).toBe(iterateBlocks(this.page, 'bash'));
    const script = examples.map(({ code }) => `${code}\necho '${END}'\nread -r`).join('\n');
    // A group of its own: it ends with everything that it has started.
    // Without `--norc`, bash takes the socket at its input for a remote shell, and reads the settings of the machine.
    const shell = spawn('bash', ['--norc', '-uo', 'pipefail', '-c', `${script}\nkill -9 0`], {
      cwd: this.directory,
      detached: true,
      env: { PATH: `${this.directory}:${process.env['PATH']}`, HOME: this.directory },
    });
    let [output, errors] = ['', ''];
    let failure: Error | undefined;
    let ended = 0;
    const goOn = async (example: PageExample, printed: string): Promise<void> => {
      try {
        expectOutput(this.#files, example, printed, errors);
        await after?.(example.title);
        shell.stdin.write('\n');
      } catch (error) {
        failure = error as Error;
        process.kill(-(shell.pid ?? 0), 'SIGKILL');
      }
    };
    shell.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString();
      const printed = output.split(`${END}\n`);
      if (printed.length > ended + 1) void goOn(examples[ended], printed[ended++]);
    });
    shell.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
    const timer = setTimeout(() => process.kill(-(shell.pid ?? 0), 'SIGKILL'), PAGE_MS_MAX);
    await new Promise((resolve) => shell.once('close', resolve));
    clearTimeout(timer);
    if (failure !== undefined) throw failure;
    expect(ended, `an example has not ended\n${examples[ended]?.code}\n${output}\n${errors}`).toBe(
      examples.length,
    );
  }
}
