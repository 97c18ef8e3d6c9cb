/** The cases of `npm run bench`, `fuzz`, `gen` and `release`: lists them, or runs one by name with its own options. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { type Case, COMMANDS } from './commands.ts';
import { ROOT } from './root.ts';

const FLAGS = ['--conditions=holdfast-source', '--disable-warning=ExperimentalWarning'];

function list(command: string, cases: Readonly<Record<string, Case>>): void {
  console.log(`npm run ${command} -- <name> [options]\n`);
  for (const [name, { about }] of Object.entries(cases)) console.log(`  ${name.padEnd(15)}${about}`);
}

function runNode(args: readonly string[]): number {
  return spawnSync(process.execPath, args, { cwd: ROOT, stdio: 'inherit' }).status ?? 1;
}

function run({ file, args = [], needsBuild = false }: Case, options: readonly string[]): number {
  if (needsBuild && runNode([join(ROOT, 'tools', 'bootstrap.mjs'), 'build']) !== 0) return 1;
  const line = [...FLAGS, join(ROOT, file), ...args, ...options];
  // The case replaces this process where that is possible, so that signals reach it.
  if (process.platform !== 'win32')
    process.execve?.(process.execPath, [process.execPath, ...line], process.env);
  return runNode(line);
}

const [command = '', ...rest] = process.argv.slice(2);
const { cases, byDefault } = COMMANDS[command];
const [name = byDefault, ...options] = rest;
if (name !== undefined && Object.hasOwn(cases, name)) {
  process.exitCode = run(cases[name], options);
} else {
  list(command, cases);
  process.exitCode = name === undefined || name === '--help' ? 0 : 2;
}
