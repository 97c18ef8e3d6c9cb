/** What an operator does with the command line and the admin app, once for each feature. `tests/long` has the faults. */
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import type { AuditPage } from '@holdfast/audit';
import { type GatewayClient, text } from '@holdfast/client';
import { until } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createApiKey } from '../../framework/api-keys.ts';
import { command, type Ended, startCommand } from '../../framework/command.ts';
import { type LaunchedCluster, sharedProcess, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';

interface Job {
  readonly id: string;
  readonly state: string;
}

let cluster: LaunchedCluster;
let db: GatewayClient;
beforeAll(async () => {
  cluster = await sharedProcess();
  db = await cluster.connect('http://');
});
afterAll(() => db.close());

function holdfast(line: string, token = cluster.rootKey): Promise<Ended> {
  return command(line.split(' '), {
    HOLDFAST_URL: cluster.gatewayUrl,
    HOLDFAST_ADMIN: cluster.adminUrl,
    HOLDFAST_TOKEN: token,
  });
}

async function succeed(line: string): Promise<string> {
  const { code, out, err } = await holdfast(line);
  expect(code, err).toBe(0);
  return out;
}

async function create(name: string): Promise<void> {
  await db.keyspaces.create(name);
  await db.keyspace(name).setMany(Object.entries({ a: { n: 1 }, b: { n: 2 } }));
}

function readNumbers(name: string): Promise<number[]> {
  return Array.fromAsync(db.keyspace<{ n: number }>(name).scan(), ({ value }) => value.n);
}

async function runJob(kind: string, parameters: object): Promise<Job> {
  const { id } = await cluster.call<Job>(cluster.adminUrl, 'POST', '/v1/jobs', { kind, parameters });
  return until('the job ends', WAIT_MS_MAX, async () => {
    const job = await cluster.call<Job>(cluster.adminUrl, 'GET', `/v1/jobs/${id}`);
    return !['waiting', 'running'].includes(job.state) && job;
  });
}

function send(token: string, method: string, url: string, body?: object): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return fetch(url, { method, headers, ...(body && { body: JSON.stringify(body) }) });
}

describe('the command line', () => {
  it('writes, reads and deletes keys, with conditions and a time to live', async () => {
    const beforeMs = Date.now();
    await succeed('put word one --ttl 2h');
    const { revision = 0, expiresAtMs = 0 } = (await db.keyspace('default', text).get('word')) ?? {};
    expect((expiresAtMs - beforeMs) / 3_600_000).toBeCloseTo(2, 1);
    for (const line of [
      'put word two --if-absent',
      `put word two --if-revision ${revision - 1}`,
      `del word --if-revision ${revision - 1}`,
    ])
      expect((await holdfast(line)).code, line).toBe(1);
    expect(await succeed('get word')).toBe('one');
    await succeed('del word');
    expect((await holdfast('get word')).code).toBe(3);
  });

  it('creates an API key with all the grants that are given', async () => {
    const key = (
      await succeed('api-key create --tenant acme --grant write:default:a --grant write:default:b')
    ).trim();
    const codes = [];
    for (const name of ['a', 'b', 'c']) codes.push((await holdfast(`put ${name} 1`, key)).code);
    expect(codes).toEqual([0, 0, 4]);
  });

  it('follows the rotation of the key in --token-file during a watch', async () => {
    await create('rotated');
    const { id, key } = await createApiKey(cluster, { role: 'read', keyspace: 'rotated' });
    const file = join(cluster.directory, 'watcher.key');
    writeFileSync(file, key);
    const rows = db.keyspace('rotated');
    const { revision } = await rows.set('start', 0);
    await rows.set('before', 1);
    const args = `watch -k rotated --limit 2 --from ${revision} --token-file ${file} -u ${cluster.gatewayUrl}`;
    const watch = startCommand(cluster.directory, args.split(' '));
    onTestFinished(() => void watch.process.kill('SIGKILL'));
    await once(watch.process.stdout, 'data');

    // Another stream of the old secret shows when the gateway ends them. The command must not reconnect before the file has the new one.
    const witness = await send(key, 'GET', `${cluster.gatewayUrl}/v1/keyspaces/rotated/watch`);
    expect(witness.status).toBe(200);
    watch.process.kill('SIGSTOP');
    writeFileSync(file, await succeed(`api-key rotate ${id} --overlap 0s`));
    await witness.text();
    watch.process.kill('SIGCONT');
    await rows.set('after', 2);
    expect(await watch.ended).toEqual({ code: 0, err: '', out: 'put\tbefore\t1\nput\tafter\t2\n' });
  });

  it.each(['gateway', 'admin'])('fails doctor while one %s of two does not respond', async (role) => {
    await using silent = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(silent, 'listening');
    const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const { code, out } = await holdfast(
      `doctor ${role === 'admin' ? `--admin ${cluster.adminUrl}` : `--url ${cluster.gatewayUrl}`},${address}`,
    );
    expect({ code, out }).toEqual({ code: 1, out: expect.stringMatching(new RegExp(`^BAD .*${role}`, 'm')) });
  });

  it('imports what it has exported', async () => {
    await create('exported');
    await succeed('keyspace create imported');
    const file = join(cluster.directory, 'exported.ndjson');
    await succeed(`export ${file} -k exported`);
    await succeed(`import ${file} -k imported`);
    expect(await readNumbers('imported')).toEqual([1, 2]);
  });

  it('applies a migration once, and only with the right to write', async () => {
    await create('migrated');
    const folder = mkdtempSync(join(cluster.directory, 'migrations-'));
    writeFileSync(join(folder, '0001_add.sql'), 'UPDATE migrated SET n = n + 10 WHERE TRUE;');
    const { key } = await createApiKey(cluster, { role: 'read', keyspace: '*' });
    expect((await holdfast(`migrate ${folder}`, key)).code).toBe(4);
    await succeed(`migrate ${folder} --dry-run`);
    expect(await readNumbers('migrated')).toEqual([1, 2]);
    for (let run = 0; run < 2; run++) await succeed(`migrate ${folder}`);
    expect(await readNumbers('migrated')).toEqual([11, 12]);
  });
});

describe('jobs', () => {
  beforeAll(() => create('worked'));

  it('make a backup, run a statement, and roll it back', async () => {
    expect(await runJob('backup', {})).toMatchObject({ state: 'done' });
    const query = 'UPDATE worked SET n = 0 WHERE n > 1';
    expect(await runJob('statement', { query })).toMatchObject({ result: { changed: 1 } });
    expect(await readNumbers('worked')).toEqual([1, 0]);
    expect(await runJob('restore', { keyspace: 'worked', rollback: true })).toMatchObject({ state: 'done' });
    expect(await readNumbers('worked')).toEqual([1, 2]);
  });

  it('show what a restore changes and what it leaves, and that a refused one has changed nothing', async () => {
    await create('undone');
    await succeed('job start backup');
    await db.keyspace('undone').delete('a');
    const restore = 'backup restore --keyspace undone --prefix a --overwrite';
    const state = /^State: undone under "a" as of .*\nNot undone: rows that were added to undone later/;
    expect(await succeed(`${restore} --dry-run`)).toMatch(/would add 1 row, replace 0 and remove 0\.\n$/);
    expect(await holdfast(restore)).toEqual({
      code: 0,
      out: '1 row restored\nThe restore has added 1 row, replaced 0 and removed 0.\n',
      err: expect.stringMatching(state),
    });
    expect(await succeed('job list --kind restore --limit 2')).toMatch(
      / restore +restore\/undone .*\n.* restore \(dry run\) +restore\/undone /,
    );

    const refused = await runJob('restore', { keyspace: 'undone' });
    expect(refused).toMatchObject({
      state: 'failed',
      error: { code: 'HF_CONFLICT', outcome: 'not_applied' },
    });
    expect((await holdfast(`job retry ${refused.id}`)).code).toBe(1);
    expect(await cluster.call(cluster.adminUrl, 'GET', `/v1/jobs/${refused.id}`)).toHaveProperty(
      'error.outcome',
      'not_applied',
    );
  });

  it('show what a rollback changes in a keyspace besides rows', async () => {
    await create('stripped');
    await db.indexes.create('stripped', 'kept', ['n'], { where: 'n > 0' });
    await db.schemas.set('stripped', { type: 'object' });
    await succeed('job start backup');
    const listEffects = async (options = '') =>
      JSON.parse(await succeed(`backup restore --keyspace stripped --rollback --dry-run --json${options}`))
        .effects;
    expect(await listEffects()).toEqual([]);

    const folder = mkdtempSync(join(cluster.directory, 'migrations-'));
    writeFileSync(join(folder, 'records-keyspace.txt'), 'stripped_records');
    writeFileSync(join(folder, '0001_index.sql'), 'CREATE UNIQUE INDEX later ON stripped (n);');
    await succeed(`migrate ${folder}`);
    await db.schemas.set('stripped', { type: 'object', required: ['n'] });
    await succeed('feed put changes --queue out --keyspace stripped');
    const doubt = 'Its migrations would be in doubt.';
    expect(await listEffects()).toEqual([
      'The index "later" would be removed.',
      'The schema would return to its earlier definition.',
      'The feed "changes" would fail.',
      doubt,
    ]);
    expect(await listEffects(' --prefix a')).toEqual([doubt]);
    await succeed('keyspace delete stripped --yes');
    await create('stripped');
    expect(await listEffects()).toEqual(
      expect.arrayContaining(['The index "kept" would be added.', 'The schema would be added.']),
    );
    await succeed('keyspace delete stripped --yes');
  });

  it.each([
    ['backup restore --keyspace k', 'the job j was cancelled'],
    ['job start restore', 'the job j continues'],
  ])('do not silently outlive an interrupted %s', async (line, message) => {
    let state = 'running';
    await using admin = createHttpServer((request, response) => {
      if (request.url === '/v1/jobs/j:cancel') state = 'cancelled';
      if (request.method === 'GET') admin.emit('polled');
      response.setHeader('content-type', 'application/json').end(JSON.stringify({ id: 'j', state }));
    }).listen(0, '127.0.0.1');
    await once(admin, 'listening');
    const url = `http://127.0.0.1:${(admin.address() as AddressInfo).port}`;
    const running = startCommand(cluster.directory, [...line.split(' '), '--admin', url]);
    await once(admin, 'polled');
    running.process.kill('SIGINT');
    expect(await running.ended).toEqual({
      code: expect.not.toBeOneOf([0]),
      out: '',
      err: expect.stringContaining(message),
    });
  });

  it.each([
    ['backup', {}, 'write'],
    ['backup-drill', {}, 'write'],
    ['compaction', {}, 'write'],
    ['integrity-scan', {}, 'write'],
    ['restore', { keyspace: 'default', to: 'worked' }, 'write'],
    ['restore', { keyspace: 'worked', rollback: true }, 'write'],
    ['index-rebuild', { keyspace: 'worked', index: 'any' }, 'write'],
    ['schema-validate', { keyspace: 'worked' }, 'write'],
    ['statement', { query: 'DELETE FROM worked WHERE TRUE' }, 'read'],
  ])('refuse %s with %j to the role %s', async (kind, parameters, role) => {
    const { key } = await createApiKey(cluster, { role, keyspace: '*' });
    const response = await send(key, 'POST', `${cluster.adminUrl}/v1/jobs`, { kind, parameters });
    expect(await response.json()).toMatchObject({ code: 'HF_FORBIDDEN' });
  });

  it('are hidden from a caller without rights for their target', async () => {
    const { id } = await runJob('statement', { query: 'DELETE FROM worked WHERE n < 0' });
    const { key } = await createApiKey(cluster, { role: 'admin', keyspace: 'default' });
    const url = `${cluster.adminUrl}/v1/jobs`;
    expect((await send(key, 'GET', `${url}/${id}`)).status).toBe(404);
    expect(await (await send(key, 'GET', url)).text()).not.toContain(id);
  });

  it('are not cancelled or retried by a caller who may only see them', async () => {
    const { id } = await runJob('statement', { query: 'DELETE FROM worked WHERE n < 0' });
    const { key } = await createApiKey(cluster, { role: 'read', keyspace: '*' });
    for (const verb of ['cancel', 'retry']) expect((await holdfast(`job ${verb} ${id}`, key)).code).toBe(4);
  });
});

it('the audit log has changes, denials and accesses at the level that is set, for administrators of the cluster', async () => {
  await create('audited');
  const { id, key } = await createApiKey(cluster, { role: 'admin', keyspace: 'audited' });
  expect((await send(key, 'GET', `${cluster.gatewayUrl}/v1/audit`)).status).toBe(403);
  const url = `${cluster.gatewayUrl}/v1/keyspaces/audited`;
  await send(key, 'PATCH', url, { value_bytes_max: 1000 });
  for (const level of ['writes', 'all', 'off']) {
    await succeed(`audit settings --data-access audited=${level}`);
    await send(key, 'PUT', `${url}/keys/a`, {});
    await send(key, 'GET', `${url}/keys/a`);
  }
  const read = async (filter = ''): Promise<string[]> => {
    const { records } = await cluster.call<AuditPage>(
      cluster.gatewayUrl,
      'GET',
      `/v1/audit?actor=${id}${filter}`,
    );
    return records.map(({ action, outcome }) => (outcome === 'denied' ? outcome : action)).toSorted();
  };
  await expect
    .poll(() => read())
    .toEqual(['data.read', 'data.write', 'data.write', 'denied', 'keyspace.update']);
  expect(await read('&action=keyspace')).toEqual(['keyspace.update']);
  await succeed('audit verify');
});

it('gives the SDKs of AWS one endpoint of several gateways', async () => {
  const urls = `${cluster.gatewayUrl},${new URL(cluster.gatewayUrl).host}`;
  expect(JSON.parse(await succeed(`dynamodb env --json --url ${urls}`))).toMatchObject({
    AWS_ENDPOINT_URL_DYNAMODB: `${cluster.gatewayUrl}/dynamodb`,
  });
});
