import type { KeyspaceSettings } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';

type Replication = Omit<Exclude<KeyspaceSettings['replication'], 'raft' | undefined>, 'mode'>;

const ROWS = Array.from({ length: 200 }, (_, i) => [`row-${i}`, i] as const);

async function start(
  replication: Replication,
  options: ConstructorParameters<typeof SimulatedCluster>[0] = {},
) {
  const cluster = new SimulatedCluster(options).startAll();
  const client = cluster.connect(0);
  await cluster.settle(
    client.keyspaces.create('data', { replication: { mode: 'leaderless', ...replication } }),
  );
  const nodes = async (): Promise<readonly number[]> =>
    (await cluster.settle(client.keyspaces.replicas('data'))).map(({ node }) => node);
  const [first] = await nodes();
  const server = cluster.servers.find(({ id }) => id === first)!;
  return { cluster, client, data: client.keyspace<number>('data'), nodes, server };
}

/** Writes new keys until it is stopped, and reads each one and an old one back. Resolves with the number of new keys. */
function writeAndRead(client: DirectClient): () => Promise<number> {
  const data = client.keyspace<number>('data');
  const state = { isStopped: false };
  const work = (async () => {
    let count = 0;
    while (!state.isStopped) {
      await data.set(`new-${count}`, count);
      expect(await data.get(`new-${count}`)).toMatchObject({ value: count });
      expect(await data.get(`row-${count % ROWS.length}`)).toBeDefined();
      count++;
    }
    return count;
  })();
  work.catch(() => undefined);
  return () => {
    state.isStopped = true;
    return work;
  };
}

const SLOW = { latency: { minMs: 2, meanMs: 2, spikes: 0, bandwidth: 100_000 } };

it.each([
  { nodes: 3, factor: 1, write: 1, read: 1 },
  { nodes: 2, factor: 2, write: 2, read: 1, isReplaced: true },
  { nodes: 1, factor: 1, write: 1, read: 1, isReplaced: true },
  { nodes: 3, factor: 3, write: 2, read: 2 },
  { nodes: 5, factor: 3, write: 2, read: 2 },
])('a node leaves under load without a lost row or a failed call: %o', async (shape) => {
  const { nodes: size, isReplaced = false, ...replication } = shape;
  const { cluster, client, data, nodes, server } = await start(replication, { nodes: size, ...SLOW });
  await cluster.settle(data.setMany(ROWS));
  const stop = writeAndRead(cluster.connect(1));
  const add = isReplaced ? [cluster.addServer()].map(({ id, address }) => ({ id, address })) : [];
  await cluster.settle(client.cluster.change({ add, remove: [server.id] }));
  await cluster.settle(client.cluster.settled());
  server.wanted = false;
  cluster.kill(server, 'power');
  await cluster.pass(500);
  const written = await cluster.settle(stop());
  expect(written).toBeGreaterThan(10);
  expect(await cluster.settle(data.count())).toBe(ROWS.length + written);
  expect(await nodes()).toHaveLength(Math.min(replication.factor, size + add.length - 1));
});

it('a node hands over what it has accepted alone, also without hints and without a successor', async () => {
  const { cluster, client, data, server } = await start(
    { values: 'counter' },
    { settings: { hintedHandoff: false } },
  );
  await cluster.pass(3000);
  const others = cluster.servers.filter((other) => other !== server);
  for (const other of others) {
    other.wanted = false;
    cluster.kill(other, 'kill');
  }
  await cluster.pass(100);
  await cluster.settle(data.increment('k', 7));
  for (const other of others) cluster.start(other);
  await cluster.settle(client.cluster.removeNode(server.id));
  await cluster.settle(client.cluster.settled());
  expect(await cluster.settle(data.get('k'))).toMatchObject({ value: 7 });
});

it('the only replica of a keyspace is not given up while it is down, unless the keyspace is deleted', async () => {
  const { cluster, client, data, nodes, server } = await start({ factor: 1 }, { nodes: 5 });
  await cluster.settle(data.setMany(ROWS));
  const removeWhileDown = async (down: typeof server): Promise<void> => {
    down.wanted = false;
    cluster.kill(down, 'power');
    await cluster.settle(client.cluster.removeNode(down.id));
    await expect(cluster.settle(client.cluster.settled(25_000))).rejects.toThrow(HoldfastError);
  };
  await removeWhileDown(server);
  cluster.start(server);
  await cluster.settle(client.cluster.settled());
  expect(await cluster.settle(data.count())).toBe(ROWS.length);

  const [successor] = await nodes();
  await removeWhileDown(cluster.servers.find(({ id }) => id === successor)!);
  await cluster.settle(client.keyspaces.delete('data'));
  await cluster.settle(client.cluster.settled());
});

it('a successor of a cancelled removal catches up before it serves after a later one', async () => {
  const { cluster, client, data, nodes, server } = await start({ factor: 1 });
  await cluster.settle(data.setMany(ROWS));
  await cluster.settle(client.cluster.removeNode(server.id));
  await cluster.pass(1000);
  expect(await nodes()).toHaveLength(2);
  await cluster.settle(client.cluster.cancelChange());
  await cluster.pass(5000);
  expect(await nodes()).toEqual([server.id]);
  expect(await cluster.settle(data.deleteRange({ prefix: 'row-', limit: 50 }))).toBe(50);
  await cluster.settle(client.cluster.removeNode(server.id));
  await cluster.settle(client.cluster.settled());
  expect(await cluster.settle(data.count())).toBe(ROWS.length - 50);
});

it('reads miss no row while a cluster grows and its first node leaves', async () => {
  const { cluster, client, data, server } = await start({ factor: 3 }, { nodes: 1, ...SLOW });
  await cluster.settle(data.setMany(ROWS));
  const stop = writeAndRead(cluster.connect(1));
  const add = [cluster.addServer(), cluster.addServer()].map(({ id, address }) => ({
    id,
    address,
  }));
  for (const change of [{ add }, { remove: [server.id] }]) {
    await cluster.settle(client.cluster.change(change));
    await cluster.settle(client.cluster.settled());
  }
  const written = await cluster.settle(stop());
  await cluster.pass(100);
  expect(await cluster.settle(data.count())).toBe(ROWS.length + written);
});
