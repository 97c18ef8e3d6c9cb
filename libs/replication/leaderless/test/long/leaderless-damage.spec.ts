import type { KeyspaceId } from '@holdfast/io';
import { replicaContents, SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

const LEADERLESS = { compareEveryMs: 1000, settledAfterMs: 500 };

it('a replica with a damaged table gets the values in it from the others, and no deleted ones', async () => {
  const cluster = new SimulatedCluster({
    settings: { leaderless: LEADERLESS, memtableBytes: 32 * 1024 },
  }).startAll();
  const client = cluster.connect(0);
  const { id } = await cluster.settle(
    client.keyspaces.create('carts', { replication: { mode: 'leaderless', factor: 3 } }),
  );
  const carts = client.keyspace<string>('carts');
  const keys = Array.from({ length: 2000 }, (_, i) => `key-${i}`);
  // In portions, because one burst can fill the small memtables and be rejected as overload.
  for (let i = 0; i < keys.length; i += 200)
    await cluster.settle(carts.setMany(keys.slice(i, i + 200).map((key) => [key, key.repeat(10)])));
  for (const key of keys.slice(0, 100)) void carts.delete(key).catch(() => undefined);
  // Deletions are settled, and their records removed.
  await cluster.pass(5000);
  const [damaged, ...others] = cluster.servers;
  cluster.kill(damaged!, 'kill');
  const tables = damaged!.machine.disk.files('data/leaderless').filter(({ path }) => path.endsWith('.sst'));
  expect(tables.length).toBeGreaterThan(0);
  for (const { inode } of tables) inode.flipBit(Math.floor(inode.content().length / 3), 3);
  cluster.start(damaged!);
  await cluster.pass(30_000);
  expect(new Map(cluster.coverage.entries()).get('damaged table found')).toBeGreaterThan(0);
  const contents = [];
  for (const server of [damaged!, ...others])
    contents.push(await cluster.settle(replicaContents(server, id)));
  expect(contents[0]).toHaveLength(1900);
  for (const other of contents.slice(1)) expect(other).toEqual(contents[0]);
  expect(damaged!.node?.leaderless.keyspace(id as KeyspaceId)?.versions.isComplete).toBe(true);
});
