import { type KeyspaceId, utf8 } from '@holdfast/io';
import { replicaContents, SimulatedCluster } from '@holdfast/sim';
import { Consistency, OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';

const LEADERLESS = { mode: 'leaderless', factor: 3, write: 1, read: 1 } as const;

async function expectSameRows(
  cluster: SimulatedCluster,
  servers: readonly Parameters<typeof replicaContents>[0][],
  keyspace: number,
  rows: number,
): Promise<void> {
  const contents = [];
  for (const server of servers) contents.push(await cluster.settle(replicaContents(server, keyspace)));
  expect(contents[0]).toHaveLength(rows);
  for (const others of contents.slice(1)) expect(others).toEqual(contents[0]);
}

it('a leaderless keyspace takes writes with two of three nodes dead, and all replicas have them afterwards', async () => {
  const cluster = new SimulatedCluster().startAll();
  const client = cluster.connect(0);
  const info = await cluster.settle(client.keyspaces.create('carts', { replication: LEADERLESS }));
  expect(info.replication).toMatchObject({
    ...LEADERLESS,
    replicas: [{ place: 0 }, { place: 1 }, { place: 2 }],
  });
  const carts = client.keyspace<string>('carts');
  await cluster.settle(carts.set('before', 'a'));
  const [survivor, ...others] = cluster.servers;
  for (const server of others) {
    server.wanted = false;
    cluster.kill(server, 'power');
  }
  // A client that has started meanwhile.
  const late = cluster.connect(1).keyspace<string>('carts');
  const first = await cluster.settle(late.set('k', 'one'));
  const second = await cluster.settle(late.set('k', 'two', { minRevision: first.revision }));
  expect(second.revision).toBeGreaterThan(first.revision);
  expect(await cluster.settle(late.get('k'))).toMatchObject({ value: 'two', servedLevel: 'one' });
  expect(await cluster.settle(late.get('before'))).toMatchObject({ value: 'a' });
  // Another key does not have the revision. The replica knows that, because it has assigned it.
  const seen = { minRevision: second.revision } as const;
  expect(await cluster.settle(late.get('before', seen))).toMatchObject({ value: 'a' });
  expect(await cluster.settle(late.delete('before'))).toMatchObject({ existed: true });
  expect(await cluster.settle(late.get('before'))).toBeUndefined();
  await expect(cluster.settle(late.get('k', { consistency: 'quorum' }))).rejects.toMatchObject({
    code: 'HF_NO_QUORUM',
  });

  // What was acknowledged is on the only disk that had it.
  cluster.kill(survivor!, 'power');
  cluster.start(survivor!);
  expect(await cluster.settle(late.get('k'))).toMatchObject({ value: 'two' });

  for (const server of others) cluster.start(server);
  await cluster.pass(5000);
  survivor!.wanted = false;
  cluster.kill(survivor!, 'power');
  const read = { consistency: 'quorum' } as const;
  expect(await cluster.settle(carts.get('k', read))).toMatchObject({ value: 'two', servedLevel: 'quorum' });
  expect(await cluster.settle(carts.get('before', read))).toBeUndefined();
});

it('a write that names a new keyspace by its id, as tokens do, reaches no range', async () => {
  const cluster = new SimulatedCluster().startAll();
  const gateway = cluster.connect(1);
  // It has a map from before.
  await cluster.settle(gateway.keyspace('default').get('k'));
  const { id } = await cluster.settle(
    cluster.connect(0).keyspaces.create('carts', { replication: LEADERLESS }),
  );
  const put = { kind: OpKind.put, keyspace: id as KeyspaceId, key: utf8('k'), value: utf8('1') };
  const { servedLevel } = await cluster.settle(gateway.execute(put));
  expect(servedLevel).toBe(Consistency.one);
});

it('replicas become equal by comparing, and then deletions are removed everywhere', async () => {
  const leaderless = { compareEveryMs: 1000, settledAfterMs: 500 };
  const cluster = new SimulatedCluster({ settings: { leaderless } }).startAll();
  const client = cluster.connect(0);
  const { id } = await cluster.settle(client.keyspaces.create('carts', { replication: LEADERLESS }));
  const carts = client.keyspace<number>('carts');
  const keys = Array.from({ length: 3000 }, (_, i) => `key-${i}`);
  await cluster.settle(carts.setMany(keys.map((key, i) => [key, i])));
  const [first, second, third] = cluster.servers;
  third!.wanted = false;
  cluster.kill(third!, 'power');
  for (const key of keys.slice(0, 1000)) void carts.delete(key).catch(() => undefined);
  await cluster.pass(3000);
  cluster.start(third!);
  await cluster.pass(10_000);
  await expectSameRows(cluster, [first!, second!, third!], id, 2000);
  expect(first!.node?.leaderless.keyspace(id as KeyspaceId)?.versions.digests.keys).toBe(2000);
  expect(await cluster.settle(carts.count({ prefix: 'key-1' }))).toBe(1000);
});

it('a node that is removed holds nothing back, and the node that takes its place gets everything', async () => {
  const leaderless = { compareEveryMs: 1000, settledAfterMs: 500 };
  const cluster = new SimulatedCluster({ settings: { leaderless } }).startAll();
  const client = cluster.connect(0);
  const { id } = await cluster.settle(client.keyspaces.create('carts', { replication: LEADERLESS }));
  const carts = client.keyspace<number>('carts');
  for (let i = 0; i < 30; i++) await cluster.settle(carts.set(`key-${i}`, i));
  const [first, second, lost] = cluster.servers;
  cluster.wipe(lost!);
  lost!.out = true;
  for (let i = 0; i < 10; i++) await cluster.settle(carts.delete(`key-${i}`));
  const next = cluster.addServer();
  await cluster.settle(client.cluster.addNode(next.id, next.address));
  await cluster.settle(client.cluster.settled());
  await cluster.settle(client.cluster.removeNode(lost!.id));
  await cluster.settle(client.cluster.settled());
  await cluster.pass(10_000);
  await expectSameRows(cluster, [first!, second!, next], id, 20);
  expect(next.node?.leaderless.keyspace(id as KeyspaceId)?.versions.isComplete).toBe(true);
  expect((await cluster.settle(client.keyspaces.describe('carts')))?.replication).toMatchObject({
    replicas: [{ node: first!.id }, { node: second!.id }, { node: next.id, place: 3 }],
  });
});

it('increments on both sides of a partition add up', async () => {
  const leaderless = { compareEveryMs: 1000, settledAfterMs: 500 };
  const cluster = new SimulatedCluster({ settings: { leaderless } }).startAll();
  const client = cluster.connect(0);
  const replication = { ...LEADERLESS, values: 'counter' } as const;
  const { id } = await cluster.settle(client.keyspaces.create('hits', { replication }));
  const hits = client.keyspace<number>('hits');
  expect(await cluster.settle(hits.increment('page', 5))).toMatchObject({ value: 5 });
  expect(await cluster.settle(hits.increment('gone', 9))).toMatchObject({ value: 9 });
  expect(await cluster.settle(hits.delete('gone'))).toMatchObject({ existed: true });
  await cluster.pass(1000);
  const sides = [[cluster.servers[0]!], cluster.servers.slice(1)];
  for (const [i, away] of sides.entries()) {
    for (const server of away) {
      server.wanted = false;
      cluster.kill(server, 'power');
    }
    const late = cluster.connect(1 + i).keyspace<number>('hits');
    for (let n = 0; n < 10; n++) await cluster.settle(late.increment('page', 1 + i));
    for (const server of away) cluster.start(server);
    // The next side has only what it had, and what it has got meanwhile.
    if (i === 1) await cluster.pass(10_000);
  }
  expect(await cluster.settle(hits.get('page'))).toMatchObject({ value: 35, servedLevel: 'one' });
  expect(await cluster.settle(hits.get('gone'))).toBeUndefined();
  await expectSameRows(cluster, cluster.servers, id, 1);
  const rows = async (): Promise<unknown[]> => {
    const found = [];
    for await (const { key, value } of hits.scan()) found.push([key, value]);
    return found;
  };
  expect(await cluster.settle(rows())).toEqual([['page', 35]]);
  await expect(cluster.settle(hits.set('page', 1))).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
});

it('the keys of an interval can be deleted, of counters too', async () => {
  const cluster = new SimulatedCluster().startAll();
  const client = cluster.connect(0);
  await cluster.settle(
    client.keyspaces.create('hits', { replication: { ...LEADERLESS, values: 'counter' } }),
  );
  const { id } = await cluster.settle(client.keyspaces.create('carts', { replication: LEADERLESS }));
  const carts = client.keyspace<number>('carts');
  await cluster.settle(carts.setMany(Array.from({ length: 2500 }, (_, i) => [`a-${i}`, i] as const)));
  await cluster.settle(carts.set('b', 1));
  await cluster.pass(1000);
  expect(await cluster.settle(carts.deleteRange({ prefix: 'a-', limit: 10 }))).toBe(10);
  expect(await cluster.settle(carts.count())).toBe(2491);
  expect(await cluster.settle(carts.deleteRange({ prefix: 'a-' }))).toBe(2490);
  expect(await cluster.settle(carts.deleteRange({ prefix: 'a-' }))).toBe(0);
  expect(await cluster.settle(carts.count())).toBe(1);
  await cluster.pass(1000);
  await expectSameRows(cluster, cluster.servers, id, 2501);
  const hits = client.keyspace<number>('hits');
  for (const page of ['x', 'y', 'z']) await cluster.settle(hits.increment(page, 5));
  expect(await cluster.settle(hits.deleteRange({ start: 'y' }))).toBe(2);
  expect(await cluster.settle(hits.get('y'))).toBeUndefined();
  expect(await cluster.settle(hits.increment('z'))).toMatchObject({ value: 1 });
});

it('a deleted leaderless keyspace is gone, and one with its name begins empty', async () => {
  const cluster = new SimulatedCluster().startAll();
  const client = cluster.connect(0);
  const { id } = await cluster.settle(client.keyspaces.create('carts', { replication: LEADERLESS }));
  const carts = client.keyspace<string>('carts');
  await cluster.settle(carts.set('k', 'old', { consistency: 'all' }));
  const [{ node } = { node: undefined }] = cluster.servers;
  const versions = node?.leaderless.keyspace(id as KeyspaceId)?.versions;
  await cluster.settle(client.keyspaces.delete('carts'));
  await cluster.settle(client.keyspaces.create('carts', { replication: LEADERLESS }));
  await cluster.pass(1000);
  expect(await cluster.settle(carts.get('k'))).toBeUndefined();
  expect(node?.leaderless.keyspace(id as KeyspaceId)).toBeUndefined();
  expect(await versions?.get(new TextEncoder().encode('k'))).toMatchObject({ revision: 0 });
});
