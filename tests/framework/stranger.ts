import { execFile } from 'node:child_process';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PACKED } from '../../packages/pack-all.ts';

/** Ends a program that hangs before its test times out. */
const RUN_MS_MAX = 170_000;
/** The libraries that the adapters are for, which npm does not install with the client. */
const PEERS = ['keyv@6.1.0', 'unstorage@1.17.6', 'express-session@1.19.0', '@types/express-session@1.19.0'];
const run = promisify(execFile);

/** What a program has printed. */
export interface Printed {
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * A project outside of this repository in which the published packages are installed, from the archives of
 * `npm run package`. Nothing of the repository is in its reach; what the packages depend on comes from npm's cache or registry.
 */
export class Stranger implements AsyncDisposable {
  readonly directory: string;

  private constructor(directory: string) {
    this.directory = directory;
  }

  /** @param others packages from the registry, as `name@version` */
  static async create(others: readonly string[] = []): Promise<Stranger> {
    const directory = await mkdtemp(join(tmpdir(), 'holdfast-stranger-'));
    const packed = (await readdir(PACKED)).map((name) => join(PACKED, name));
    await writeFile(join(directory, 'package.json'), JSON.stringify({ name: 'stranger', type: 'module' }));
    const flags = ['--prefer-offline', '--no-audit', '--no-fund', '--ignore-scripts'];
    await run('npm', ['install', ...flags, ...packed, ...PEERS, ...others], { cwd: directory });
    return new Stranger(directory);
  }

  /** Where a package has been installed. */
  installed(name: string): string {
    return join(this.directory, 'node_modules', ...name.split('/'));
  }

  /**
   * Writes a program and runs it.
   *
   * @param node binary of the Node that runs it
   * @param before arguments before the name of the file, such as a test runner
   */
  async run(file: string, code: string, node: string, before: readonly string[] = []): Promise<Printed> {
    await writeFile(join(this.directory, file), code);
    return run(node, [...before, file], { cwd: this.directory, timeout: RUN_MS_MAX });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.directory, { recursive: true, force: true });
  }
}
