import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { arch, platform } from 'node:process';
import { join } from 'node:path';
import { promisify } from 'node:util';

const CACHE = join(import.meta.dirname, '..', '..', '.holdfast');
const INSTALL_MS_MAX = 120_000;

export function bunBinary(version: string): Promise<string> {
  return installBinary('bun', `@oven/bun-${platform}-${arch === 'arm64' ? 'aarch64' : arch}`, version);
}

export function workerdBinary(version: string): Promise<string> {
  return installBinary('workerd', `@cloudflare/workerd-${platform}-${arch === 'x64' ? '64' : arch}`, version);
}

/** npm's registry has each runtime as a package for each platform. It is installed on first use, below `.holdfast/PROGRAM`. */
async function installBinary(program: string, name: string, version: string): Promise<string> {
  const directory = join(CACHE, program, version);
  const binary = join(directory, 'node_modules', name, 'bin', program);
  if (existsSync(binary)) return binary;
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, 'package.json'), '{}');
  const flags = ['--no-audit', '--no-fund', '--ignore-scripts', '--save-exact'];
  await promisify(execFile)('npm', ['install', ...flags, `${name}@${version}`], {
    cwd: directory,
    timeout: INSTALL_MS_MAX,
  });
  return binary;
}
