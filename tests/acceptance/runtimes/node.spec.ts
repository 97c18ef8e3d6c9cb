/** The published packages in a user's project, on Node.js. */
import { execFile, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freeClusterPorts } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { type RunningGateway, WITHOUT_AUTH } from '../../framework/gateway-cluster.ts';
import { Stranger } from '../../framework/stranger.ts';

const RUNNERS = ['vitest@5.1.2', 'jest@30.5.2'];

/** The test that the page of `@holdfast/testing` shows for Vitest. */
const page = await readFile(
  join(import.meta.dirname, '..', '..', '..', 'libs', 'testing', 'testing', 'README.md'),
  'utf8',
);
const [, RECIPE = ''] = /^## Test runners\s+```ts\n([\s\S]*?)^```/m.exec(page) ?? [];

let cluster: LaunchedCluster;
let gateway: RunningGateway;
let stranger: Stranger;

beforeAll(async () => {
  cluster = await sharedProcess();
  gateway = await cluster.addGateway(WITHOUT_AUTH);
  stranger = await Stranger.create(RUNNERS);
});
afterAll(async () => {
  await stranger[Symbol.asyncDispose]();
});

const clientProgram = (target: string, token: string): string => `
  import { connect } from '@holdfast/client/node';
  const db = await connect('${target}', { token: '${token}' });
  const users = db.keyspace('default');
  const written = await users.set('versions', { name: 'Ada' });
  const item = await users.get('versions');
  console.log(item.value.name, item.revision === written.revision);
  await users.delete('counted');
  console.log((await db.keyspace('default').increment('counted', 2)).value);
  for await (const event of users.watch({ prefix: 'vers', from: written.revision - 1 })) {
    console.log(event.type, event.key);
    break;
  }
  for await (const row of users.scan({ prefix: 'vers' })) console.log(row.key);
  await db.close();
`;
/** The gateway of this test asks for none. */
const TOKEN = 'none';
const CLIENT_OUTPUT = 'Ada true\n2\nput versions\nversions\n';

describe('Node.js', () => {
  const node = process.execPath;

  it('runs the client, over TCP and over HTTP', async () => {
    const overTcp = await stranger.run('tcp.js', clientProgram(cluster.nodesUrl, cluster.rootKey), node);
    expect(overTcp).toEqual({ stdout: CLIENT_OUTPUT, stderr: '' });
    const overHttp = await stranger.run('http.js', clientProgram(gateway.url, TOKEN), node);
    expect(overHttp).toEqual({ stdout: CLIENT_OUTPUT, stderr: '' });
  });

  it('runs the blocking client', async () => {
    const code = `
      import { connectSync } from '@holdfast/client/sync';
      const db = connectSync('${cluster.nodesUrl}', { token: '${cluster.rootKey}' });
      db.keyspace('default').set('blocking', 5);
      console.log(db.keyspace('default').get('blocking').value);
      db.close();
    `;
    expect(await stranger.run('sync.js', code, node)).toEqual({ stdout: '5\n', stderr: '' });
  });

  it('runs the SDK', async () => {
    const code = `
      import { createClient, createConfig, getKey, putKey } from '@holdfast/sdk';
      const client = createClient(createConfig({ baseUrl: '${gateway.url}', auth: () => '${TOKEN}' }));
      const path = { keyspace: 'default', key: 'sdk' };
      const written = await putKey({ client, path, body: { name: 'Ada' } });
      if (written.error) throw new Error(written.error.code);
      console.log((await getKey({ client, path })).data.name);
    `;
    expect(await stranger.run('sdk.js', code, node)).toEqual({ stdout: 'Ada\n', stderr: '' });
  });

  it('loads the session store for Fastify without express-session', async () => {
    const code = `
      import { createRequire } from 'node:module';
      const isLoaded = () => Object.keys(createRequire(import.meta.url).cache).some((path) => path.includes('express-session'));
      await import('@holdfast/client/fastify-session');
      const before = isLoaded();
      await import('@holdfast/client/session');
      console.log(String([before, isLoaded()]));
    `;
    expect((await stranger.run('fastify.js', code, node)).stdout).toBe('false,true\n');
  });

  it('runs the adapters', async () => {
    const code = `
      import 'reflect-metadata';
      import { Client } from '@holdfast/client';
      import { HoldfastStore } from '@holdfast/client/keyv';
      import { HoldfastModule } from '@holdfast/client/nest';
      import { HoldfastSessionStore } from '@holdfast/client/session';
      import holdfastDriver from '@holdfast/client/unstorage';
      import { NestFactory } from '@nestjs/core';
      import { Keyv } from 'keyv';
      import { createStorage } from 'unstorage';

      const app = await NestFactory.createApplicationContext(HoldfastModule.forRoot({ url: '${cluster.nodesUrl}', token: '${cluster.rootKey}' }), { logger: false });
      const client = app.get(Client);
      const cache = new Keyv({ store: new HoldfastStore(undefined, { client }) });
      await cache.set('a', 1);
      const storage = createStorage({ driver: holdfastDriver({ client }) });
      await storage.setItem('a', 2);
      const sessions = new HoldfastSessionStore(undefined, { client });
      await new Promise((resolve) => sessions.set('a', { cookie: {}, visits: 3 }, resolve));
      const session = await new Promise((resolve) => sessions.get('a', (_, found) => resolve(found)));
      console.log(await cache.get('a'), await storage.getItem('a'), session.visits);
      await app.close();
      process.exit();
    `;
    expect((await stranger.run('adapters.js', code, node)).stdout).toBe('1 2 3\n');
  });

  it('runs a cluster inside a test', async () => {
    const code = `
      import assert from 'node:assert/strict';
      import { test } from 'node:test';
      import { HoldfastError } from '@holdfast/client';
      import { startTestCluster } from '@holdfast/testing';

      test('a session ends', async () => {
        const cluster = await startTestCluster({ seed: 7 });
        const keys = cluster.connect({ exactlyOnce: false }).keyspace('default');
        await keys.set('a', 1, { ttlMs: 60_000 });
        await cluster.advance('1h');
        assert.equal(await keys.get('a'), undefined);
        assert.equal((await keys.atomic().set('ant', 1).set('yak', 2).commit()).committed, true);
        cluster.fail('lost-answers');
        await assert.rejects(keys.set('a', 1), (error) => error instanceof HoldfastError && error.outcome === 'unknown');
        assert.equal((await fetch(await cluster.listen() + '/healthz')).status, 200);
        await cluster.close();
      });
    `;
    expect((await stranger.run('cluster.test.js', code, node)).stdout).toMatch(/# fail 0|ℹ fail 0/);
  });

  it('runs the recipe for Vitest', async () => {
    const vitest = [join(stranger.installed('vitest'), 'vitest.mjs'), 'run', '--no-color'];
    expect((await stranger.run('vitest.test.ts', RECIPE, node, vitest)).stdout).toMatch(/Tests +1 passed/);
  });

  const inJest = async (file: string, code: string): Promise<string> => {
    const jest = [join(stranger.installed('jest'), 'bin', 'jest.js'), '--no-colors', '--no-cache'];
    return (await stranger.run(file, code, node, ['--experimental-vm-modules', ...jest])).stderr;
  };
  const forJest = RECIPE.replace("'vitest'", "'@jest/globals'");

  it('runs the recipe for Jest', async () => {
    expect(await inJest('jest-module.test.js', forJest)).toMatch(/Tests: +1 passed/);
  });

  it('runs the recipe for Jest in CommonJS', async () => {
    const code = forJest.replaceAll(/^import (.+) from (.+);/gm, 'const $1 = require($2);');
    expect(await inJest('jest-common.test.cjs', code)).toMatch(/Tests: +1 passed/);
  });

  it('runs a whole cluster', async () => {
    const command = join(stranger.installed('holdfast'), 'dist', 'holdfast.js');
    const { gateway: port, admin, nodes } = await freeClusterPorts();
    const env = {
      PATH: process.env['PATH'],
      HOLDFAST_DATA_DIR: 'cluster',
      HOLDFAST_GATEWAY_PORT: String(port),
      HOLDFAST_ADMIN_PORT: String(admin),
      ...Object.fromEntries(
        nodes.flatMap(({ id, tcp, http }) => [
          [`HOLDFAST_NODE_${id}_PORT`, String(tcp)],
          [`HOLDFAST_NODE_${id}_HTTP_PORT`, String(http)],
        ]),
      ),
    };
    const start = spawn(node, [command, 'start'], { cwd: stranger.directory, env });
    let output = '';
    start.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    const ended = new Promise((resolve) => start.once('close', resolve));
    await expect.poll(() => output).toContain('Holdfast is ready');
    const keyFile = join(stranger.directory, 'cluster', 'development-key');
    const holdfast = async (...args: readonly string[]): Promise<string> => {
      const options = ['--url', `http://127.0.0.1:${port}`, '--token-file', keyFile];
      return (await promisify(execFile)(node, [command, ...args, ...options])).stdout;
    };
    expect(await holdfast('put', 'hello', 'world')).toMatch(/^revision \d+/);
    expect(await holdfast('get', 'hello')).toBe('world');
    start.kill('SIGTERM');
    expect(await ended).toBe(0);
  });

  it('runs the command line', async () => {
    const cli = await readFile(join(stranger.installed('holdfast'), 'dist', 'holdfast.js'), 'utf8');
    expect(cli.startsWith('#!/usr/bin/env node\n')).toBe(true);
    const command = `
      process.argv.push('get', 'versions', '--url', '${gateway.url}', '--token', '${TOKEN}');
      await import('${stranger.installed('holdfast')}/dist/holdfast.js');
    `;
    expect((await stranger.run('cli.js', command, node)).stdout).toContain('Ada');
  });
});
