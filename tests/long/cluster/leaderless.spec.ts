import { REPLICA_PLACES } from '@holdfast/catalog';
import { until } from '@holdfast/launcher';
import { beforeAll, expect, it, onTestFailed, onTestFinished } from 'vitest';
import { WAIT_MS_MAX, clusterOfFile, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';
import { type Answer, Http, parseBody } from '../../framework/http.ts';
import { outage } from '../../framework/outage.ts';
import { connect } from '../../framework/patient-client.ts';

const openCluster = clusterOfFile();

let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await openCluster();
});

const JSON_TYPE = { 'content-type': 'application/json' };
const KEYS = '/v1/keyspaces/carts/keys';
const LEVEL = 'holdfast-consistency';

it('every kind of write has a level and a window of revisions', async () => {
  const { http } = cluster;
  const replication = { mode: 'leaderless', values: 'counter' };
  const body = JSON.stringify({ name: 'hits', replication });
  expect((await http.request('POST', '/v1/keyspaces', { body, headers: JSON_TYPE })).status).toBe(201);
  const writes = [
    ['POST', '/v1/keyspaces/hits/keys/k:increment?'],
    ['DELETE', '/v1/keyspaces/hits/keys/other?'],
    ['DELETE', '/v1/keyspaces/hits/keys?prefix=k&'],
  ] as const;
  for (const [method, target] of writes) {
    expect((await http.request(method, `${target}consistency=bogus`)).status).toBe(400);
    const headers = { 'holdfast-before-revision': '1' };
    const { problem } = await http.request(method, `${target}consistency=all`, { headers });
    expect(problem).toMatchObject({
      code: 'HF_WRITE_EXPIRED',
      outcome: 'not_applied',
      revision: expect.any(Number),
    });
    expect((await http.request(method, `${target}consistency=all`)).headers[LEVEL]).toBe(
      'requested=all, served=all',
    );
  }
  expect((await http.request('DELETE', '/v1/keyspaces/hits?confirm=hits')).status).toBeLessThan(300);
});

it('a leaderless keyspace serves its clients while two of three nodes are dead', async () => {
  onTestFailed(() => console.log(cluster.log));
  const { http } = cluster;
  const create = (body: object): Promise<Answer> =>
    http.request('POST', '/v1/keyspaces', { body: JSON.stringify(body), headers: JSON_TYPE });
  const replication = { mode: 'leaderless', factor: 3, write: 1, read: 1 };
  const made = await create({ name: 'carts', replication });
  expect([made.status, parseBody(made)]).toMatchObject([201, { replication }]);
  const key = await http.request('POST', '/v1/api-keys', {
    body: JSON.stringify({ name: 'shop', tenant: 'shop', grants: [{ role: 'write', keyspace: 'carts' }] }),
    headers: JSON_TYPE,
  });
  expect(key.status).toBe(201);
  const token = (parseBody(key) as { readonly key: string }).key;
  const before = await http.request('PUT', `${KEYS}/before?consistency=all`, { body: 'a' });
  expect([before.headers[LEVEL], before.body.toString()]).toEqual([
    'requested=all, served=all',
    expect.any(String),
  ]);

  const shop = new Http(cluster.gatewayUrl, token);
  onTestFinished(() => shop.close());
  expect((await shop.request('GET', `${KEYS}/before`)).status).toBe(200);

  await outage(cluster, 'carts', async (lateUrl) => {
    // This gateway cannot know whether the key was revoked.
    const late = new Http(lateUrl, token);
    const unverified = await late.request('PUT', `${KEYS}/42`, { body: 'x' });
    await late.close();
    expect(unverified.problem).toMatchObject({ code: 'HF_UNAVAILABLE', outcome: 'not_applied' });
    const written = await shop.request('PUT', `${KEYS}/42`, { body: '["pen"]', headers: JSON_TYPE });
    expect([written.status, written.headers[LEVEL]]).toEqual([200, 'requested=one, served=one']);
    const read = await shop.request('GET', `${KEYS}/42`);
    expect([read.body.toString(), read.headers[LEVEL]]).toEqual(['["pen"]', 'requested=one, served=one']);
    expect((await shop.request('DELETE', `${KEYS}/before`)).status).toBe(200);
    expect((await shop.request('GET', `${KEYS}/before`)).status).toBe(404);
    expect((await shop.request('PUT', `${KEYS}/42?consistency=quorum`, { body: 'x' })).problem).toMatchObject(
      {
        code: 'HF_NO_QUORUM',
        outcome: 'not_applied',
      },
    );
    expect((await http.request('GET', '/readyz')).status).toBe(200);
    await until('a load balancer can see that strong keyspaces do not work', WAIT_MS_MAX, async () => {
      return (await http.request('GET', '/readyz?strong')).status === 503;
    });
  });

  const all = await http.request('GET', `${KEYS}/42?consistency=all`);
  expect([all.status, all.body.toString()]).toEqual([200, '["pen"]']);
  expect((await http.request('GET', `${KEYS}/before?consistency=all`)).status).toBe(404);

  const listed = await http.request('GET', `${KEYS}?prefix=4`);
  expect([parseBody(listed), listed.headers[LEVEL]]).toMatchObject([
    { rows: [{ key: '42' }] },
    'requested=one, served=one',
  ]);

  const refused = [
    await http.request('GET', `${KEYS}/42?consistency=strong`),
    await http.request('GET', `${KEYS}/42?revision=7`),
    await http.request('PUT', `${KEYS}/42`, { body: 'x', headers: { 'if-none-match': '*' } }),
    await http.request('PUT', `${KEYS}/42`, { body: 'x', headers: { 'idempotency-key': 'once' } }),
    await http.request('POST', `${KEYS}/42:increment`),
    await http.request('POST', `${KEYS}/42:change`, { body: '{"add": ["pen"]}', headers: JSON_TYPE }),
    await http.request('GET', '/v1/keyspaces/carts/watch'),
    await http.request('POST', '/v1/query', {
      body: JSON.stringify({ query: 'SELECT _key FROM carts' }),
      headers: JSON_TYPE,
    }),
    await http.request('POST', '/v1/transactions', {
      body: '{"then": [{"op": "put", "keyspace": "carts", "key": "k", "value": 1}]}',
      headers: JSON_TYPE,
    }),
    await http.request('PUT', '/v1/keyspaces/carts/indexes/by-city', {
      body: JSON.stringify({ fields: ['city'] }),
      headers: JSON_TYPE,
    }),
  ];
  expect(refused.map(({ status, problem }) => [status, problem.code])).toEqual(
    refused.map(() => [501, 'HF_UNSUPPORTED']),
  );
  expect((await http.put('strong/as-before', 'x')).headers[LEVEL]).toMatch(/served=strong/);
});

it.each(['gatewayUrl', 'nodesUrl'] as const)(
  'a paused replica does not bring back a deleted value: %s',
  async (url) => {
    await using db = await connect(cluster[url], {
      deadlineMs: WAIT_MS_MAX,
      ...(url === 'gatewayUrl' && { token: cluster.rootKey }),
    });
    const name = url.toLowerCase();
    await db.keyspaces.create(name, { replication: { mode: 'leaderless', write: 2, read: 2 } });
    const rows = db.keyspace<string>(name);
    const replicas = await db.keyspaces.replicas(name);
    // A revision names the place of the replica that has assigned it.
    const used = `node-${replicas[(await rows.set('other', 'v')).revision % REPLICA_PLACES].node}`;
    cluster.signal(used, 'SIGSTOP');
    try {
      await rows.set('k', 'old');
      await rows.delete('k');
    } finally {
      cluster.signal(used, 'SIGCONT');
    }
    // The replica has read its old connection by the time that it has compared itself with the others.
    await expect.poll(async () => (await db.keyspaces.repair(name)).unreachable).toEqual([]);
    await expect.poll(() => rows.get('k', { consistency: 'all' }).catch(String)).toBeUndefined();
  },
);

it('`cluster remove` keeps the only copy of a keyspace, and refuses while that is unreachable', async () => {
  await using own = await LaunchedCluster.start();
  await using db = await connect(own.gatewayUrl, { token: own.rootKey, deadlineMs: WAIT_MS_MAX });
  await db.keyspaces.create('single', { replication: { mode: 'leaderless', factor: 1 } });
  const rows = db.keyspace<number>('single');
  await rows.setMany(Array.from({ length: 2000 }, (_, i) => [`row-${i}`, i] as const));
  const [{ node }] = await db.keyspaces.replicas('single');
  const environment = { HOLDFAST_URL: own.gatewayUrl, HOLDFAST_TOKEN: own.rootKey };
  const remove = () => command(['cluster', 'remove', String(node), '--deadline-ms', '20000'], environment);

  await own.end(`node-${node}`, 'SIGKILL');
  expect(await remove()).toMatchObject({
    code: 75,
    err: expect.stringContaining('keyspace delete single') as string,
  });
  await own.restart(`node-${node}`);
  await expect.poll(() => db.keyspaces.replicas('single')).toMatchObject([{ report: { keys: 2000 } }]);
  expect(await remove()).toMatchObject({ code: 0 });
  expect(await rows.count()).toBe(2000);
});
