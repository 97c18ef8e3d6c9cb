import { join } from 'node:path';
import { until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { command } from '../../framework/command.ts';
import { Http } from '../../framework/http.ts';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';

const JSON_TYPE = { 'content-type': 'application/json' };

/** Each is sent once, as curl would, and adds 1 to `n` of its row. */
const REQUESTS = {
  patch: (key) => [
    'PATCH',
    `/v1/keyspaces/shop/keys/${key}`,
    [{ op: 'increment', path: '/n', value: 1 }],
    'application/json-patch+json',
  ],
  statement: (key) => [
    'POST',
    '/v1/query',
    { query: 'UPDATE shop SET n = n + 1 WHERE _key = $1', parameters: [key] },
  ],
  list: (key) => [
    'POST',
    '/v1/statements',
    { statements: [{ query: 'UPDATE shop SET n = n + 1 WHERE _key = $1', parameters: [key] }] },
  ],
  put: (key, n) => ['PUT', `/v1/keyspaces/shop/keys/${key}`, { n: n + 1, mail: `${key}@${n}` }],
  batch: (key, n) => [
    'POST',
    '/v1/batch',
    { operations: [{ op: 'put', keyspace: 'shop', key, value: { n: n + 1 } }] },
  ],
};

it.each([
  ['a prefix', ['--prefix', 'lost/', '--rollback']],
  ['their keyspace', ['--overwrite']],
])('no write to other keys fails during the restore of %s', async (_, mode) => {
  await using cluster = await LaunchedCluster.start({ isSingle: true });
  await using db = await cluster.connect('http://');
  const holdfast = async (...args) => {
    const variables = {
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_ADMIN: cluster.adminUrl,
      HOLDFAST_TOKEN: cluster.rootKey,
    };
    const { code, err } = await command(args, variables);
    expect(code, err).toBe(0);
  };
  await db.keyspaces.create('shop');
  await db.query('CREATE UNIQUE INDEX by_mail ON shop (mail)');
  const shop = db.keyspace('shop');
  await shop.set('lost/a', { n: 1 });
  const backups = join(cluster.directory, 'manual');
  await holdfast('backup', 'create', '--to', backups);
  const { key: scoped } = await db.access.createKey({
    tenant: 'acme',
    grants: [{ keyspace: 'shop', prefix: 'kept/', role: 'write' }],
  });

  let isRestored = false;
  const writers = Object.entries({ root: cluster.rootKey, scoped }).flatMap(([caller, token]) =>
    Object.entries(REQUESTS).map(async ([kind, toRequest]) => {
      const key = `kept/${caller}-${kind}`;
      await shop.set(key, { n: 0 });
      const http = new Http(cluster.gatewayUrl, token);
      const failures = [];
      let n = 0;
      // The last one begins after the restore.
      for (let isLast = false; !isLast; n++) {
        isLast = isRestored;
        const [method, path, body, type = JSON_TYPE['content-type']] = toRequest(key, n);
        const answer = await http.request(method, path, {
          body: JSON.stringify(body),
          headers: { 'content-type': type },
        });
        if (answer.status !== 200 || answer.body.includes('HF_')) failures.push(answer.body.toString());
      }
      await http.close();
      return { key, failures: failures.slice(0, 1), lost: n - (await shop.get(key)).value.n };
    }),
  );
  for (let i = 0; i < 2; i++) {
    await shop.delete('lost/a');
    await holdfast('backup', 'restore', backups, '--keyspace', 'shop', ...mode);
  }
  isRestored = true;
  const results = await Promise.all(writers);
  expect(results).toEqual(results.map(({ key }) => ({ key, failures: [], lost: 0 })));
});

it('a statement job outlasts the restore of other keys, and fails at that of its keyspace', async () => {
  await using cluster = await LaunchedCluster.start({ isSingle: true });
  await using db = await cluster.connect('http://');
  const variables = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
  const backups = join(cluster.directory, 'manual');
  const backup = async (...args) => {
    const { code, out, err } = await command(['backup', ...args, '--json'], variables);
    expect(code, err).toBe(0);
    return JSON.parse(out);
  };
  const restore = (prefix) =>
    backup('restore', backups, '--keyspace', 'shop', '--prefix', prefix, '--rollback');
  await db.keyspaces.create('shop');
  await db.keyspace('shop').setMany(Array.from({ length: 300 }, (_, i) => [`kept/${i}`, { n: 0 }]));
  await db.keyspace('shop').set('lost/a', { n: 0 });
  const listCounts = async () => (await db.query('SELECT n FROM shop GROUP BY n').all()).map(({ n }) => n);
  // The rate limit keeps the jobs open.
  const { key } = await db.access.createKey({
    tenant: 'acme',
    grants: [{ keyspace: 'shop', role: 'write' }],
    limits: { requestsPerSecond: 20 },
  });
  const asOwner = async (...args) => {
    const own = { HOLDFAST_ADMIN: cluster.adminUrl, HOLDFAST_TOKEN: key };
    return JSON.parse((await command(['job', ...args, '--json'], own)).out);
  };
  const start = async (n) => {
    const query = `query=UPDATE shop SET n = n + 1 WHERE _key LIKE 'kept/%'`;
    const { id } = await asOwner('start', 'statement', query, 'batch_size=20', '--no-wait');
    await until('a batch is done', WAIT_MS_MAX, async () => (await listCounts()).includes(n));
    return id;
  };
  const show = (id) => cluster.call(cluster.adminUrl, 'GET', `/v1/jobs/${id}`);
  const awaitEnd = (id) =>
    until('the job ends', 4 * WAIT_MS_MAX, async () => {
      const job = await show(id);
      return ['done', 'failed'].includes(job.state) && job;
    });

  const untouched = await start(1);
  await backup('create', '--to', backups);
  for (let i = 0; i < 2; i++) expect((await restore('lost/')).attention).toEqual([]);
  expect((await show(untouched)).state).not.toBe('done');
  expect(await awaitEnd(untouched)).toMatchObject({ state: 'done', result: { changed: 300 } });
  expect(await db.query('SELECT _key, n FROM shop WHERE n <> 1').all()).toEqual([{ _key: 'lost/a', n: 0 }]);
  expect(await asOwner('show', untouched)).toMatchObject({ state: 'done' });

  const touched = await start(2);
  await backup('restore', backups, '--keyspace', 'shop', '--rollback');
  expect(await awaitEnd(touched)).toMatchObject({
    state: 'failed',
    error: { code: 'HF_KEYSPACE_NOT_FOUND' },
  });
});
