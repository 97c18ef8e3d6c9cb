import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startTestCluster } from '@holdfast/testing';
import { expect, it, onTestFinished } from 'vitest';
import { denoBinary } from '../../../tools/deno/deno-programs.ts';
import { skipIf } from '../../framework/skip-if.ts';

const MAIN = join(import.meta.dirname, '..', '..', '..', 'examples', 'deno-sessions', 'main.js');
const deno = await denoBinary();

it(
  'deno-sessions: users log in, and out',
  skipIf(deno === undefined, 'Deno cannot be installed from npm'),
  async () => {
    await using cluster = await startTestCluster();
    const gateway = await cluster.listen();
    const env = { ...process.env, KV_URL: `${gateway}/kv/default`, DENO_KV_ACCESS_TOKEN: 'any', PORT: '0' };
    const service = spawn(deno ?? '', ['run', '-A', '--unstable-kv', MAIN], {
      env: { ...env, NO_COLOR: '1' },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    onTestFinished(() => void service.kill('SIGKILL'));
    const [line] = (await once(createInterface(service.stderr), 'line')) as [string];
    const [url = ''] = /http:\S+/.exec(line) ?? [];
    expect((await fetch(url)).status).toBe(401);
    const welcome = await fetch(`${url}login?user=ada`, { method: 'POST' });
    const cookie = (welcome.headers.get('set-cookie') ?? '').replace(/;.*/s, '');
    const get = async (): Promise<string> => (await fetch(url, { headers: { cookie } })).text();
    expect(await get()).toBe('hello, ada: login 1\n');
    await fetch(`${url}logout`, { method: 'POST', headers: { cookie } });
    expect(await get()).toBe('log in first\n');
  },
);
