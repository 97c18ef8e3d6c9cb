import { execFile, spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { iterateBlocks, findExamples } from '../../framework/page-examples.ts';
import { ROOT } from '../../framework/cluster.ts';

const PACKAGE = join(ROOT, 'packages', 'server');
const END = '-- end of a block';
export const PAGE_MS_MAX = 200_000;
export const run = promisify(execFile);

/** A page for operators as one session of a shell: each block continues after the one before. */
export class PageSession {
  readonly page: string;
  readonly directory: string = mkdtempSync(join(tmpdir(), 'holdfast-operations-'));

  /** @param name of a file in `docs/operations` */
  constructor(name: string) {
    this.page = readFileSync(join(ROOT, 'docs', 'operations', name), 'utf8');
  }

  /** Makes the command `holdfast` for the examples. */
  async prepare(): Promise<void> {
    await run(process.execPath, [join(ROOT, 'packages', 'prepack.ts')], { cwd: PACKAGE });
    const command = join(this.directory, 'holdfast');
    const program = join(PACKAGE, 'dist', 'holdfast.js');
    writeFileSync(command, `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`);
    chmodSync(command, 0o755);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Runs all blocks, and compares what they print with the page. */
  async check(): Promise<void> {
    const examples = findExamples(this.page, 'bash');
    expect(examples.length).toBe(iterateBlocks(this.page, 'bash'));
    const script = examples.map(({ code }) => `${code}\necho '${END}'`).join('\n');
    // A group of its own: it ends with everything that it has started.
    // Without `--norc`, bash takes the socket at its input for a remote shell, and reads the settings of the machine.
    const shell = spawn('bash', ['--norc', '-uo', 'pipefail', '-c', `${script}\nkill -9 0`], {
      cwd: this.directory,
      detached: true,
      env: { PATH: `${this.directory}:${process.env['PATH']}`, HOME: this.directory },
    });
    let [output, errors] = ['', ''];
    shell.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    shell.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
    const timer = setTimeout(() => process.kill(-(shell.pid ?? 0), 'SIGKILL'), PAGE_MS_MAX - 10_000);
    await new Promise((resolve) => shell.once('close', resolve));
    clearTimeout(timer);
    const printed = output.split(`${END}\n`);
    for (const [i, example] of examples.entries()) {
      expect(printed[i], `${example.code}\n${errors}`).toBe(example.output);
    }
    expect(printed.length, `the last example has not ended\n${errors}`).toBe(examples.length + 1);
  }
}
