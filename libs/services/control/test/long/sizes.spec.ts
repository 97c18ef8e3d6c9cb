import { RangesCluster } from '@holdfast/sim/testing/ranges-cluster';
import { expect, it } from 'vitest';

const keyOf = (i: number): string => String(1000 + i);
/** Of a key and its value. */
const ROW_BYTES = 4 + '{"n":1}'.length;

it('keyspaces and indexes report their current rows, also through splits and merges that a client has not seen', async () => {
  const simulated = new RangesCluster();
  const { client } = simulated;
  const other = simulated.connect(1);
  await simulated.settle(client.keyspaces.create('shop'));
  await simulated.settle(client.indexes.create('shop', 'all', ['n']));
  await simulated.settle(client.indexes.create('shop', 'odd', ['n'], { where: 'n = 1' }));
  await simulated.pass(2000);
  const shop = client.keyspace('shop');
  await simulated.settle(
    shop.setMany(Array.from({ length: 100 }, (_, i) => [keyOf(i), { n: i % 2 }] as const)),
  );
  const expectRows = async (rows: number): Promise<void> => {
    const info = await simulated.settle(other.keyspaces.describe('shop', { sizes: true }));
    expect(info?.size).toEqual({ rows, bytes: rows * ROW_BYTES });
    const indexes = await simulated.settle(other.indexes.list('shop'));
    expect(indexes.map((index) => index.rows)).toEqual([rows, rows / 2]);
  };
  await expectRows(100);
  for (const at of [20, 60]) await simulated.settle(client.cluster.split('shop', keyOf(at)));
  await expectRows(100);
  await simulated.settle(client.cluster.merge('shop', keyOf(60)));
  await expectRows(100);
  for (let i = 0; i < 10; i++) await simulated.settle(shop.delete(keyOf(i)));
  await expectRows(90);
  expect(await simulated.settle(client.keyspaces.describe('shop'))).not.toHaveProperty('size');
});

it('a leaderless keyspace reports its rows without the deleted ones', async () => {
  const simulated = new RangesCluster();
  const { client } = simulated;
  await simulated.settle(client.keyspaces.create('carts', { replication: { mode: 'leaderless', write: 3 } }));
  const carts = client.keyspace('carts');
  for (let i = 0; i < 5; i++) await simulated.settle(carts.set(keyOf(i), { n: 1 }));
  await simulated.settle(carts.delete(keyOf(0)));
  const all = await simulated.settle(client.keyspaces.list({ sizes: true }));
  expect(all.map(({ name, size }) => [name, size])).toEqual([
    ['carts', { rows: 4, bytes: 4 * ROW_BYTES }],
    ['default', { rows: 0, bytes: 0 }],
  ]);
});
