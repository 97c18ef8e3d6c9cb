import { execFileSync, spawn, type SpawnOptions } from 'node:child_process';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts, until } from '@holdfast/launcher';
import { isInstalled } from './is-installed.ts';
import { START_MS } from './server-processes.ts';

/** A server that a test has started, or the reason why there is none. */
export type QueueServer = { readonly url: string; stop(): Promise<void> } | { readonly missing: string };

/**
 * Redis or Valkey, whichever is installed; it keeps nothing.
 * @param args its first arguments, such as a configuration file
 */
export async function startRedis(args: readonly string[] = []): Promise<QueueServer> {
  const program = ['redis-server', 'valkey-server'].find(isInstalled);
  if (program === undefined) return { missing: 'neither redis-server nor valkey-server is installed' };
  const [port] = await freePorts(1);
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-redis-'));
  const settings = [...args, '--port', String(port), '--bind', '127.0.0.1', '--save', '', '--dir', directory];
  return started(
    program,
    settings,
    {},
    'Ready to accept connections',
    `redis://127.0.0.1:${port}`,
    directory,
  );
}

/**
 * PostgreSQL, with files of its own. It does not run as root: then it runs as the user `postgres`, where that exists.
 * `HOLDFAST_TEST_POSTGRES` names a running one instead, as a URL.
 */
export async function startPostgres(): Promise<QueueServer> {
  const { HOLDFAST_TEST_POSTGRES: url = '' } = process.env;
  if (url !== '') return { url, stop: () => Promise.resolve() };
  if (!isInstalled('postgres') || !isInstalled('initdb')) return { missing: 'PostgreSQL is not installed' };
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-postgres-'));
  try {
    const user = process.getuid?.() === 0 ? { uid: readUserId('-u'), gid: readUserId('-g') } : {};
    if (user.uid !== undefined && user.gid !== undefined) chownSync(directory, user.uid, user.gid);
    const data = join(directory, 'data');
    const options = { ...user, cwd: directory, env: { PATH: process.env['PATH'], LC_ALL: 'C' } };
    const setup = ['--pgdata', data, '--username', 'test', '--auth', 'trust', '--no-sync', '-E', 'UTF8'];
    execFileSync('initdb', setup, { ...options, stdio: 'pipe' });
    const [port] = await freePorts(1);
    const settings = ['-D', data, '-k', directory, '-h', '127.0.0.1', '-p', String(port), '-F'];
    const ready = 'ready to accept connections';
    const address = `postgres://test@127.0.0.1:${port}/postgres`;
    return await started('postgres', settings, options, ready, address, directory);
  } catch (error) {
    rmSync(directory, { recursive: true, force: true });
    return { missing: `PostgreSQL does not start here: ${String(error).split('\n')[0]}` };
  }
}

async function started(
  program: string,
  settings: readonly string[],
  options: SpawnOptions,
  ready: string,
  url: string,
  directory: string,
): Promise<QueueServer> {
  const server = spawn(program, settings, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
  let said = '';
  for (const stream of [server.stdout, server.stderr]) {
    stream?.on('data', (chunk: Buffer) => (said += chunk.toString()));
  }
  const ended = new Promise<void>((resolve) => {
    server.once('close', () => resolve());
  });
  await until(`${program} is ready`, START_MS, () => {
    if (server.exitCode !== null) throw new Error(said);
    return said.includes(ready);
  });
  return {
    url,
    async stop() {
      server.kill('SIGINT');
      await ended;
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

function readUserId(what: '-u' | '-g'): number {
  return Number(execFileSync('id', [what, 'postgres'], { stdio: 'pipe' }).toString());
}
