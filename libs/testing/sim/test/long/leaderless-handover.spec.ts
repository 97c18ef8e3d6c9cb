import type { KeyspaceSettings } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';

type Replication = Omit<Exclude<KeyspaceSettings['replication'], 'raft' | undefined>, 'mode'>;

const ROWS = Array.from({ length: 200 }, (_, i) => [`row-${i}`, i] as const);

async function start(replication: Replication, options: ConstructorParameters<typeof CalmCluster>[0] = {}) {
  const calm = new CalmCluster(options).start();
  const client = calm.connect(0);
  await calm.within(client.keyspaces.create('data', { replication: { mode: 'leaderless', ...replication } }));
  const nodes = async (): Promise<readonly number[]> =>
    (await calm.within(client.keyspaces.replicas('data'))).map(({ node }) => node);
  const [first] = await nodes();
  const server = calm.cluster.servers.find(({ id }) => id === first)!;
  return { calm, client, data: client.keyspace<number>('data'), nodes, server };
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
  const { calm, client, data, nodes, server } = await start(replication, { nodes: size, ...SLOW });
  await calm.within(data.setMany(ROWS));
  const stop = writeAndRead(calm.connect(1));
  const add = isReplaced ? [calm.cluster.addServer()].map(({ id, address }) => ({ id, address })) : [];
  await calm.within(client.cluster.change({ add, remove: [server.id] }));
  await calm.within(client.cluster.settled());
  server.wanted = false;
  calm.cluster.kill(server, 'power');
  await calm.pass(500);
  const written = await calm.within(stop());
  expect(written).toBeGreaterThan(10);
  expect(await calm.within(data.count())).toBe(ROWS.length + written);
  expect(await nodes()).toHaveLength(Math.min(replication.factor, size + add.length - 1));
});

it('a node hands over what it has accepted alone, also without hints and without a successor', async () => {
  const { calm, client, data, server } = await start(
    { values: 'counter' },
    { settings: { hintedHandoff: false } },
  );
  await calm.pass(3000);
  const others = calm.cluster.servers.filter((other) => other !== server);
  for (const other of others) {
    other.wanted = false;
    calm.cluster.kill(other, 'kill');
  }
  await calm.pass(100);
  await calm.within(data.increment('k', 7));
  for (const other of others) calm.cluster.start(other);
  await calm.within(client.cluster.removeNode(server.id));
  await calm.within(client.cluster.settled());
  expect(await calm.within(data.get('k'))).toMatchObject({ value: 7 });
});

it('the only replica of a keyspace is not given up while it is down, unless the keyspace is deleted', async () => {
  const { calm, client, data, nodes, server } = await start({ factor: 1 }, { nodes: 5 });
  await calm.within(data.setMany(ROWS));
  const removeWhileDown = async (down: typeof server): Promise<void> => {
    down.wanted = false;
    calm.cluster.kill(down, 'power');
    await calm.within(client.cluster.removeNode(down.id));
    await expect(calm.within(client.cluster.settled(25_000))).rejects.toThrow(HoldfastError);
  };
  await removeWhileDown(server);
  calm.cluster.start(server);
  await calm.within(client.cluster.settled());
  expect(await calm.within(data.count())).toBe(ROWS.length);

  const [successor] = await nodes();
  await removeWhileDown(calm.cluster.servers.find(({ id }) => id === successor)!);
  await calm.within(client.keyspaces.delete('data'));
  await calm.within(client.cluster.settled());
});

it('a successor of a cancelled removal catches up before it serves after a later one', async () => {
  const { calm, client, data, nodes, server } = await start({ factor: 1 });
  await calm.within(data.setMany(ROWS));
  await calm.within(client.cluster.removeNode(server.id));
  await calm.pass(1000);
  expect(await nodes()).toHaveLength(2);
  await calm.within(client.cluster.cancelChange());
  await calm.pass(5000);
  expect(await nodes()).toEqual([server.id]);
  expect(await calm.within(data.deleteRange({ prefix: 'row-', limit: 50 }))).toBe(50);
  await calm.within(client.cluster.removeNode(server.id));
  await calm.within(client.cluster.settled());
  expect(await calm.within(data.count())).toBe(ROWS.length - 50);
});

it('reads miss no row while a cluster grows and its first node leaves', async () => {
  const { calm, client, data, server } = await start({ factor: 3 }, { nodes: 1, ...SLOW });
  await calm.within(data.setMany(ROWS));
  const stop = writeAndRead(calm.connect(1));
  const add = [calm.cluster.addServer(), calm.cluster.addServer()].map(({ id, address }) => ({
    id,
    address,
  }));
  for (const change of [{ add }, { remove: [server.id] }]) {
    await calm.within(client.cluster.change(change));
    await calm.within(client.cluster.settled());
  }
  const written = await calm.within(stop());
  await calm.pass(100);
  expect(await calm.within(data.count())).toBe(ROWS.length + written);
});
