import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Client } from '@holdfast/client';
import { until } from '@holdfast/launcher';
import { migrate } from '@holdfast/migrate/node';
import { OpKind } from '@holdfast/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ROOT, LaunchedCluster, WAIT_MS_MAX, SHORT_JOB_LEASE } from '../../framework/launched-cluster.ts';
import { connect } from '../../framework/patient-client.ts';

const ROWS = 10_000;
const JOB_MS_MAX = 4 * WAIT_MS_MAX;

interface Job {
  readonly id: string;
  readonly state: string;
  readonly progress?: { readonly done: number };
}

let cluster: LaunchedCluster;
let db: Client;
beforeAll(async () => {
  cluster = await LaunchedCluster.start();
  db = await connect(cluster.nodesUrl);
});
afterAll(async () => {
  await db.close();
  await cluster[Symbol.asyncDispose]();
});

async function fill(keyspace: string): Promise<void> {
  await db.keyspaces.create(keyspace);
  await db
    .keyspace(keyspace)
    .setMany(Array.from({ length: ROWS }, (_, i) => [`k${i}`, { n: 0, hits: 0 }] as const));
  await db.cluster.split(keyspace, 'k5');
}

const countByN = (keyspace: string): Promise<unknown[]> =>
  db.query(`SELECT n, COUNT(*) AS c FROM ${keyspace} GROUP BY n`).all();

const untilBegun = (keyspace: string): Promise<unknown> =>
  until(
    'the first row is changed',
    WAIT_MS_MAX,
    async () => (await db.keyspace<{ n: number }>(keyspace).get('k0'))?.value.n === 1,
  );

function startCli(args: readonly string[], token = cluster.rootKey) {
  const child = spawn(process.execPath, [join(ROOT, 'apps/cli/bin/holdfast.js'), ...args], {
    env: { HOLDFAST_TOKEN: token, HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_ADMIN: cluster.adminUrl },
  });
  let out = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (out += chunk.toString()));
  const ended = new Promise<{ code: number | null; out: string }>((resolve) => {
    child.once('close', (code) => resolve({ code, out }));
  });
  return { child, ended };
}

it('holdfast migrate changes each row once after it was killed, beside writers of one row', async () => {
  await fill('m');
  const directory = join(cluster.directory, 'migrations');
  mkdirSync(directory);
  writeFileSync(join(directory, '1_add.sql'), 'UPDATE m SET n = n + 1 WHERE TRUE');
  const killed = startCli(['migrate', directory]);
  await untilBegun('m');
  killed.child.kill('SIGKILL');
  await killed.ended;
  expect(await countByN('m')).toHaveLength(2);
  let [isDone, hits] = [false, 0];
  const write = async (): Promise<void> => {
    while (!isDone) {
      await db.query("UPDATE m SET hits = hits + 1 WHERE _key = 'k9000'");
      hits++;
    }
  };
  const migrating = startCli(['migrate', directory]).ended.finally(() => (isDone = true));
  const [result] = await Promise.all([migrating, write(), write()]);
  expect(result).toEqual({
    code: 0,
    out: expect.stringContaining(`1_add.sql applied, ${ROWS} rows changed`) as string,
  });
  expect(await countByN('m')).toEqual([{ n: 1, c: ROWS }]);
  expect(await db.query('SELECT SUM(hits) AS hits FROM m')).toEqual([{ hits }]);
  expect(await startCli(['migrate', directory]).ended).toEqual({ code: 0, out: 'nothing to apply\n' });
});

it.each(['SIGKILL', 'SIGTERM'] as const)(
  'a run continues at another gateway after its own has got %s',
  async (signal) => {
    await fill(signal);
    const { url, child } = await cluster.addGateway();
    await using client = await connect(`${url},${cluster.gatewayUrl}`, { token: cluster.rootKey });
    const kinds = new Set<string>();
    const onEvent = ({ kind }: { readonly kind: string }): void => {
      if (kinds.size === 0) child.signal(signal);
      kinds.add(kind);
    };
    const files = {
      'records-keyspace.txt': `${signal}_records`,
      '1_add.sql': `UPDATE ${signal} SET n = n + 1 WHERE TRUE`,
    };
    expect(await migrate(client, files, { onEvent })).toBe(1);
    expect([...kinds]).toContain('progress');
    expect(await countByN(signal)).toEqual([{ n: 1, c: ROWS }]);
  },
);

it('a job with a first key changes that row and the later ones', async () => {
  await fill('f');
  const from = `from=base64url:${Buffer.from('k5').toString('base64url')}`;
  const start = (query: string, first = from) =>
    startCli(['job', 'start', 'statement', `query=${query}`, first]).ended;
  expect(await start('UPDATE f SET n = n + 1 WHERE TRUE', from.slice(0, -1))).toMatchObject({
    out: expect.stringContaining('may have been cut short') as string,
  });
  expect(await start('UPDATE f SET n = n + 1 WHERE TRUE LIMIT 1')).toMatchObject({
    out: expect.stringContaining('can run in batches') as string,
  });
  expect(await start('UPDATE f SET n = n + 1 WHERE TRUE')).toMatchObject({ code: 0 });
  const groups = "SELECT DISTINCT _key >= 'k5' AS later, n FROM f ORDER BY n";
  expect(await db.query(groups).all()).toEqual([
    { later: false, n: 0 },
    { later: true, n: 1 },
  ]);
});

it('a job changes each row once after its process was killed', async () => {
  await fill('j');
  const first = await cluster.replaceAdmin(SHORT_JOB_LEASE);
  const parameters = { query: 'UPDATE j SET n = n + 1 WHERE TRUE', batch_size: 100 };
  const { id } = await cluster.call<Job>(first.url, 'POST', '/v1/jobs', { kind: 'statement', parameters });
  await untilBegun('j');
  first.child.signal('SIGKILL');
  expect(await countByN('j')).toHaveLength(2);
  const second = await cluster.replaceAdmin();
  const done = await until('the job ends', JOB_MS_MAX, async () => {
    const job = await cluster.call<Job>(second.url, 'GET', `/v1/jobs/${id}`);
    return job.state !== 'running' && job;
  });
  expect(done).toMatchObject({
    state: 'done',
    attempts: 2,
    result: { changed: ROWS },
    progress: { done: ROWS, total: ROWS },
  });
  expect(await countByN('j')).toEqual([{ n: 1, c: ROWS }]);
});

it('a job needs the rights for all keys that it reads and writes', async () => {
  const admin = await cluster.replaceAdmin();
  const created = startCli([
    'api-key',
    'create',
    '--tenant',
    'backfill',
    '--grant',
    'write:j',
    '--grant',
    'write:m:k1',
  ]);
  const [token] = (await once(created.child.stdout, 'data')).map((line) => String(line).trim());
  await created.ended;
  const start = async (query: string): Promise<number | null> =>
    (await startCli(['job', 'start', 'statement', `query=${query}`, '--admin', admin.url], token).ended).code;
  expect(await start("DELETE FROM j WHERE _key = 'k1'")).toBe(0);
  expect(await start('DELETE FROM m WHERE TRUE')).toBe(4);
  expect(await start('INSERT INTO j SELECT * FROM m')).toBe(4);
  expect(await start('DELETE FROM j')).toBe(1);
  expect(await db.keyspace('j').count()).toBe(ROWS - 1);
});

it('an evaluated step works only for the row that it was returned for', async () => {
  await using http = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
  const text = "UPDATE m SET n = 7 WHERE _key < 'k1'";
  const page = await http.statements.page({
    text,
    parameters: [],
    transaction: { writes: [], readCommitted: true },
  });
  const [step] = page.transaction?.writes ?? [];
  const commit = (key: Uint8Array) =>
    http.execute({
      kind: OpKind.transaction,
      keyspace: 'm',
      key,
      transaction: { checks: [], success: [{ ...step, key }], failure: [] },
    });
  await expect(commit(Buffer.from('k00'))).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
  await commit(step.key);
  expect((await db.keyspace('m').get('k0'))?.value).toMatchObject({ n: 7 });
});

it('a token for a prefix changes its own rows in batches, and learns which row fails', async () => {
  await fill('p');
  await db.keyspaces.create('p_records');
  await db.keyspaces.create('p_copy');
  await db.query('CREATE UNIQUE INDEX u ON p (u)');
  const grants = ['write:p:k2', 'write:p:k7', 'write:p_records', 'write:p_copy'].flatMap((grant) => [
    '--grant',
    grant,
  ]);
  const created = startCli(['api-key', 'create', '--tenant', 'prefixed', ...grants]);
  const [token] = (await once(created.child.stdout, 'data')).map((line) => String(line).trim());
  await created.ended;
  const directory = join(cluster.directory, 'prefixed');
  mkdirSync(directory);
  writeFileSync(join(directory, 'records-keyspace.txt'), 'p_records');
  const run = (file: string, text: string, ...flags: string[]) => {
    writeFileSync(join(directory, file), text);
    return startCli(['migrate', directory, ...flags], token).ended;
  };
  const both = 'UPDATE p SET n = n + 1 WHERE TRUE; INSERT INTO p_copy (_key, n) SELECT UPPER(_key), n FROM p';
  expect((await run('1.sql', both)).out).toContain('applied, 4444 rows changed');
  expect(await countByN('p')).toEqual([
    { n: 0, c: ROWS - 2222 },
    { n: 1, c: 2222 },
  ]);
  const repeated = "UPDATE p SET u = REPLACE(_key, 'k7500', 'k2') WHERE TRUE";
  expect((await run('2.sql', repeated)).out).toContain('2.sql:1: the row "k7500" of "p": index u');
  // The response had begun with the progress of the first batch.
  expect(
    await cluster.call(cluster.gatewayUrl, 'GET', '/v1/audit?action=request.fail&keyspace=p_records'),
  ).toMatchObject({
    records: [{ code: 'HF_NOT_UNIQUE', actor: { tenant: 'prefixed' } }],
  });
  await db.query("DELETE FROM p WHERE _key = 'k7500'");
  expect(await run('2.sql', repeated)).toMatchObject({ code: 0 });
  await db.keyspaces.create('p_hidden');
  expect((await run('3.sql', 'DROP KEYSPACE IF EXISTS p_hidden')).out).toContain(
    '3.sql:1: the token has no grant',
  );
});

it('holdfast migrate check imports any TypeScript, ends, and notices rows that violate their schema', async () => {
  const directory = join(cluster.directory, 'declared');
  mkdirSync(directory);
  const declaration = join(directory, 'keyspaces.ts');
  writeFileSync(
    join(directory, 'kinds.ts'),
    "export enum Kind { text = 'string' }\nsetInterval(() => {}, 1000);",
  );
  writeFileSync(
    declaration,
    "import { Kind } from './kinds.js';\nexport const keyspaces = { d: { schema: { type: Kind.text } } };",
  );
  writeFileSync(join(directory, 'records-keyspace.txt'), 'd_records');
  const check = () => startCli(['migrate', 'check', directory, '--declaration', declaration]).ended;
  writeFileSync(
    join(directory, '1.sql'),
    `CREATE KEYSPACE d; INSERT INTO d (_key, n) VALUES ('a', 1); ALTER KEYSPACE d SET SCHEMA '{"type":"string"}' NOT VALID`,
  );
  await startCli(['migrate', directory]).ended;
  await startCli(['schema', 'validate', 'd']).ended;
  expect(await check()).toMatchObject({
    code: 1,
    out: expect.stringContaining('Rows of d violate') as string,
  });
  await db.keyspace('d').delete('a');
  await startCli(['schema', 'validate', 'd']).ended;
  expect(await check()).toMatchObject({ code: 0 });
});

it('a gateway refuses the definitions of a run that has lost its lock', async () => {
  await using overHttp = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
  const { keyspaces, schemas, statements } = overHttp;
  const fence = await overHttp.lock('definitions');
  const runStatement = (text: string) => statements.page({ text, parameters: [], fence });
  await keyspaces.create('fenced', {}, { fence });
  await schemas.set('fenced', { type: 'object' }, { fence });
  await runStatement('CREATE INDEX a ON fenced (a)');
  await expect(runStatement('SELECT * FROM fenced')).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
  await fence.release();
  for (const change of [
    () => keyspaces.create('unfenced', {}, { fence }),
    () => keyspaces.update('fenced', { defaultTtlMs: 1000 }, { fence }),
    () => keyspaces.delete('fenced', { fence }),
    () => schemas.set('fenced', true, { fence }),
    () => schemas.delete('fenced', { fence }),
    () => runStatement('CREATE INDEX b ON fenced (b)'),
    () => runStatement('DROP INDEX a ON fenced'),
  ])
    await expect(change()).rejects.toMatchObject({ code: 'HF_LOCK_NOT_HELD', outcome: 'not_applied' });
});

it('a job that cannot be followed is not reported as not applied', async () => {
  // An admin app that accepts the job, and is gone before the first poll.
  const admin = createServer((_, response) => {
    response.writeHead(202, { 'content-type': 'application/json', connection: 'close' });
    response.end(JSON.stringify({ id: 'job-1', kind: 'statement', state: 'running' }));
    admin.close();
  }).listen(0, '127.0.0.1');
  await once(admin, 'listening');
  const url = `http://127.0.0.1:${(admin.address() as AddressInfo).port}`;
  const { code, out } = await startCli(['job', 'start', 'statement', '--admin', url]).ended;
  expect(out).toMatch(/holdfast job watch job-1 \(outcome: unknown\)/);
  expect(code).toBe(5);
});
