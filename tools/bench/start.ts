/**
 * `npm run bench -- start <commit> …`: for each commit, the time from `git clone` until `npm start` is ready, the
 * bytes that it installs, and the memory of all its processes at rest (PSS). Needs `/proc`, the default ports, and
 * for comparable times a warm package cache.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { pause, until } from '@holdfast/launcher';
import { ROOT } from '../root.ts';

const READY_MS = 300_000;
const REST_MS = 45_000;
/** That of the user: without the Node.js of this project. */
const PATH = (process.env['PATH'] ?? '')
  .split(delimiter)
  .filter((directory) => !directory.includes('node_modules'))
  .join(delimiter);

const output = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { encoding: 'utf8' });

/** Of a process and all below it, in kibibytes. */
function proportionalMemory(pid: number | string): number {
  const own = Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]);
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  return [...children].reduce((sum, child) => sum + proportionalMemory(child), own);
}

async function measure(commit: string, clone: string): Promise<string> {
  const revision = output(
    'git',
    '-C',
    ROOT,
    'rev-parse',
    '--short',
    '--verify',
    '--end-of-options',
    commit,
  ).trim();
  const sinceMs = performance.now();
  output('git', 'clone', '--quiet', '--no-checkout', ROOT, clone);
  output('git', '-C', clone, 'checkout', '--quiet', revision);
  const npm = spawn('npm', ['start'], {
    cwd: clone,
    env: { ...process.env, PATH },
    detached: true,
    stdio: 'ignore',
  });
  const ended = once(npm, 'exit');
  const { pid } = npm;
  if (pid === undefined) throw new Error('npm cannot be started');
  try {
    await until(
      'the gateway is ready',
      READY_MS,
      async () => (await fetch('http://127.0.0.1:7700/readyz')).ok,
    );
    const seconds = ((performance.now() - sinceMs) / 1000).toFixed(1);
    await pause(REST_MS);
    const memory = Math.round(proportionalMemory(pid) / 1024);
    const installed = Number.parseInt(output('du', '-sm', join(clone, 'node_modules')), 10);
    return `${revision}: ready after ${seconds} s, ${installed} MiB installed, ${memory} MiB of memory at rest`;
  } finally {
    process.kill(-pid, 'SIGINT');
    await ended;
  }
}

console.log(
  `started with Node.js ${execFileSync('node', ['--version'], { env: { PATH }, encoding: 'utf8' }).trim()}`,
);
for (const commit of process.argv.length > 2 ? process.argv.slice(2) : ['HEAD']) {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-start-'));
  try {
    console.log(await measure(commit, join(directory, 'clone')));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
