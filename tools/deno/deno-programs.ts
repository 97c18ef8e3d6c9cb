import { execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

const ROOT = join(import.meta.dirname, '..', '..');
/** Where Deno and its client for Node.js are kept. */
const DIRECTORY = join(ROOT, '.holdfast', 'deno');
const PACKAGES = ['deno@2.9.6', '@deno/kv@0.14.0'];
const INSTALL_MS_MAX = 120_000;
const RUN_MS_MAX = 150_000;

const run = promisify(execFile);

export type DenoClient = 'deno' | 'node';

/**
 * Runs a program of `programs` and gives its lines.
 *
 * @param client the runtime, and with it the client of Deno KV: that of Deno, or `@deno/kv`
 * @param token of the database
 */
export type RunProgram = (
  client: DenoClient,
  file: string,
  args: readonly string[],
  token: string,
) => AsyncIterable<string>;

function installedDeno(): string | undefined {
  const binary = join(DIRECTORY, 'node_modules', 'deno', 'deno');
  return existsSync(binary) ? binary : undefined;
}

async function installDeno(): Promise<string | undefined> {
  await mkdir(DIRECTORY, { recursive: true });
  await writeFile(join(DIRECTORY, 'package.json'), '{ "type": "module" }');
  const flags = ['--no-audit', '--no-fund', '--ignore-scripts', '--save-exact'];
  try {
    await run('npm', ['install', ...flags, ...PACKAGES], { cwd: DIRECTORY, timeout: INSTALL_MS_MAX });
    // The script of the package, which links the binary for this machine.
    await run('node', ['install.cjs'], { cwd: join(DIRECTORY, 'node_modules', 'deno') });
  } catch {
    return undefined;
  }
  return installedDeno();
}

/** The path of Deno, which is installed on first use. Undefined where it cannot be installed from npm. */
export async function denoBinary(): Promise<string | undefined> {
  return installedDeno() ?? installDeno();
}

/** Undefined where Deno and `@deno/kv` cannot be installed from npm. */
export async function denoPrograms(): Promise<RunProgram | undefined> {
  const binary = await denoBinary();
  if (binary === undefined) return undefined;
  return async function* (client, file, args, token) {
    // Beside the installed packages, where Node.js finds them.
    await copyFile(join(import.meta.dirname, 'programs', file), join(DIRECTORY, file));
    const [program, ...flags] =
      client === 'deno' ? [binary, 'run', '--allow-all', '--unstable-kv', '--no-config'] : [process.execPath];
    const child = spawn(program, [...flags, file, ...args], {
      cwd: DIRECTORY,
      env: { ...process.env, DENO_KV_ACCESS_TOKEN: token, NO_COLOR: '1' },
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: RUN_MS_MAX,
    });
    yield* createInterface(child.stdout);
  };
}
