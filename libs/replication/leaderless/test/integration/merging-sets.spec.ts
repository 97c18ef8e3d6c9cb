import { json } from '@holdfast/client';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { replicaContents, SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

const SETS = { mode: 'leaderless', factor: 3, values: 'set' } as const;

it('sets that clients change on both sides of a partition merge, and a removal removes what its level has', async () => {
  const cluster = new SimulatedCluster().startAll();
  const { network, servers } = cluster;
  const clients = [0, 1].map((i) => cluster.connect(i));
  const { id } = await cluster.settle(clients[0]!.keyspaces.create('tags', { replication: SETS }));
  const [left, right] = clients.map((client) => client.keyspace('tags', json<readonly string[]>()));
  const first = await cluster.settle(left!.change('42', { add: ['pen', 'ink', 'mat'] }));
  await cluster.settle(right!.get('42', { minRevision: first.revision }));

  // Each client reaches one replica, which reaches only the one between them.
  const [a, b, c] = servers.map(({ machine }) => machine.host);
  network.partition(['10.0.1.0'], [b!, c!]);
  network.partition(['10.0.1.1'], [a!, b!]);
  network.partition([a!], [c!]);
  await cluster.pass(5000);
  await cluster.settle(left!.change('42', { add: ['cup'], remove: ['ink'] }));
  await cluster.settle(right!.change('42', { add: ['ink'], remove: ['mat'] }));
  await cluster.settle(left!.change('42', { add: ['gone'] }, { consistency: 'quorum' }));
  await cluster.settle(right!.change('42', { remove: ['gone'] }, { consistency: 'quorum' }));
  const seen = { consistency: 'quorum' } as const;
  expect(await cluster.settle(right!.get('42', seen))).toMatchObject({ value: ['cup', 'ink', 'pen'] });
  network.healAll();
  await cluster.pass(15_000);

  expect(await cluster.settle(left!.get('42'))).toMatchObject({
    value: ['cup', 'ink', 'pen'],
    servedLevel: 'one',
  });
  const contents = [];
  for (const server of servers) contents.push(await cluster.settle(replicaContents(server, id)));
  expect(contents[1]).toEqual(contents[0]);
  expect(contents[2]).toEqual(contents[0]);
  const rows = async (): Promise<unknown[]> => {
    const found = [];
    for await (const { key, value } of left!.scan()) found.push([key, value]);
    return found;
  };
  expect(await cluster.settle(rows())).toEqual([['42', ['cup', 'ink', 'pen']]]);
});

it('a set has limits, and only changes of its elements change it', FULL_SCALE_ONLY, async () => {
  const cluster = new SimulatedCluster().startAll();
  const client = cluster.connect(0);
  await cluster.settle(client.keyspaces.create('tags', { replication: SETS }));
  const tags = client.keyspace('tags', json<readonly string[]>());
  const numbers = (from: number): readonly string[] =>
    Array.from({ length: 1000 }, (_, i) => String(from + i));
  for (let i = 0; i < 4; i++) await cluster.settle(tags.change('k', { add: numbers(1000 * i) }));
  await expect(cluster.settle(tags.change('k', { add: numbers(4000) }))).rejects.toMatchObject({
    code: 'HF_VALUE_TOO_LARGE',
    outcome: 'not_applied',
  });
  expect((await cluster.settle(tags.get('k')))?.value).toHaveLength(4000);
  for (let i = 0; i < 4; i++) await cluster.settle(tags.change('k', { remove: numbers(1000 * i) }));
  expect(await cluster.settle(tags.get('k'))).toBeUndefined();
  await expect(cluster.settle(tags.set('k', ['a']))).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
  await expect(cluster.settle(tags.increment('k'))).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
  const strong = client.keyspace('default', json<readonly string[]>());
  await expect(cluster.settle(strong.change('k', { add: ['a'] }))).rejects.toMatchObject({
    code: 'HF_UNSUPPORTED',
  });
});

it('a keyspace of sets enforces its limit of keys, and refuses one of values', FULL_SCALE_ONLY, async () => {
  const cluster = new SimulatedCluster().startAll();
  const client = cluster.connect(0);
  const create = (limits: object) =>
    cluster.settle(client.keyspaces.create('tags', { replication: SETS, ...limits }));
  await expect(create({ valueBytesMax: 20 })).rejects.toMatchObject({ code: 'HF_KEYSPACE_INVALID' });
  await create({ keyBytesMax: 4 });
  const change = (key: string) => cluster.settle(client.keyspace('tags').change(key, { add: ['a'] }));
  await change('four');
  await expect(change('longer')).rejects.toMatchObject({ code: 'HF_KEY_TOO_LARGE' });
});
