import type { Keyspace } from '@holdfast/client';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

const CONCURRENT = { mode: 'leaderless', factor: 3, values: 'concurrent' } as const;

async function valuesOf(
  cluster: SimulatedCluster,
  carts: Keyspace<string>,
  key: string,
): Promise<readonly string[]> {
  const { values } = await cluster.settle(carts.getConcurrent(key));
  return values.map(({ value }) => value).toSorted();
}

it('a write replaces exactly what its client has read, and other values stay beside it', async () => {
  const cluster = new SimulatedCluster().startAll();
  await cluster.settle(cluster.connect(0).keyspaces.create('carts', { replication: CONCURRENT }));
  const [carts, other] = [0, 1].map((client) => cluster.connect(client).keyspace<string>('carts'));
  const first = await cluster.settle(carts!.set('k', 'pen', { consistency: 'all' }));
  const { context } = await cluster.settle(other!.getConcurrent('k'));
  expect(context).toEqual(first.context);
  // Two clients have read the same.
  const all = { context, consistency: 'all' } as const;
  const ink = await cluster.settle(carts!.set('k', 'ink', all));
  const mat = await cluster.settle(other!.set('k', 'mat', all));
  expect([ink.context !== undefined, mat.context]).toEqual([true, undefined]);
  expect(await valuesOf(cluster, carts!, 'k')).toEqual(['ink', 'mat']);
  await expect(cluster.settle(carts!.get('k'))).rejects.toMatchObject({ code: 'HF_CONCURRENT_VALUES' });
  const listed = async (): Promise<readonly string[]> => {
    const rows = [];
    for await (const { key, value } of carts!.scan()) rows.push(`${key} ${value}`);
    return rows.toSorted();
  };
  expect(await cluster.settle(listed())).toEqual(['k ink', 'k mat']);
  // What the client of `ink` knows does not include `mat`.
  await cluster.settle(carts!.delete('k', { context: ink.context }));
  expect(await valuesOf(cluster, carts!, 'k')).toEqual(['mat']);
  // A repeated write is one value; others stand beside it, up to a limit.
  for (let i = 0; i < 2; i++) await cluster.settle(carts!.set('k', 'again'));
  expect(await valuesOf(cluster, carts!, 'k')).toEqual(['again', 'mat']);
  for (let i = 0; i < 14; i++) await cluster.settle(carts!.set('k', `more-${i}`));
  await expect(cluster.settle(carts!.set('k', 'too many'))).rejects.toMatchObject({
    code: 'HF_CONCURRENT_VALUES',
  });
  const full = await cluster.settle(carts!.getConcurrent('k', { consistency: 'quorum' }));
  expect(full.values).toHaveLength(16);
  await cluster.settle(carts!.set('k', 'merged', { context: full.context }));
  expect(await cluster.settle(other!.get('k', { consistency: 'all' }))).toMatchObject({ value: 'merged' });
  await cluster.settle(carts!.delete('k'));
  expect(await cluster.settle(carts!.get('k'))).toBeUndefined();
});

it('values from both sides of a partition stand side by side afterwards', FULL_SCALE_ONLY, async () => {
  const cluster = new SimulatedCluster({
    settings: { leaderless: { compareEveryMs: 1000, settledAfterMs: 500 } },
  }).startAll();
  await cluster.settle(cluster.connect(0).keyspaces.create('carts', { replication: CONCURRENT }));
  const carts = cluster.connect(0).keyspace<string>('carts');
  const { context } = await cluster.settle(carts.set('k', 'before', { consistency: 'all' }));
  for (const [i, away] of [cluster.servers.slice(1), [cluster.servers[0]!]].entries()) {
    for (const server of away) {
      server.wanted = false;
      cluster.kill(server, 'power');
    }
    // The second one has not seen the first one's value either.
    await cluster.settle(
      cluster
        .connect(1 + i)
        .keyspace<string>('carts')
        .set('k', `side-${i}`, { context }),
    );
    if (i === 0) for (const server of cluster.servers) cluster.kill(server, 'power');
    for (const server of away) cluster.start(server);
  }
  await cluster.pass(10_000);
  expect(await valuesOf(cluster, carts, 'k')).toEqual(['side-0', 'side-1']);
});

it('contexts are for keyspaces that keep concurrent values', async () => {
  const cluster = new SimulatedCluster().startAll();
  const client = cluster.connect(0);
  await cluster.settle(client.keyspaces.create('latest', { replication: { mode: 'leaderless' } }));
  await cluster.settle(client.keyspaces.create('carts', { replication: CONCURRENT }));
  const { context } = await cluster.settle(client.keyspace<string>('carts').set('k', 'pen'));
  for (const name of ['latest', 'default'])
    await expect(
      cluster.settle(client.keyspace<string>(name).set('k', 'x', { context })),
    ).rejects.toMatchObject({
      code: 'HF_UNSUPPORTED',
    });
  const carts = client.keyspace<string>('carts');
  // The context of one key would cover concurrent writes to another one.
  const wrong = [
    ['k', new Uint8Array(3)],
    ['other', context],
  ] as const;
  for (const [key, of] of wrong)
    await expect(cluster.settle(carts.set(key, 'x', { context: of }))).rejects.toMatchObject({
      code: 'HF_BAD_REQUEST',
    });
});
