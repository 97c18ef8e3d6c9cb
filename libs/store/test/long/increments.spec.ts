import { text } from '@holdfast/client';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

it('an increment rounds its sum as SQL does, once the upgrade to version 5 is finalized', async () => {
  const cluster = new SimulatedCluster({ settings: { commandVersion: 4, finalize: 'manual' } }).startAll();
  const db = cluster.connect(0);
  const orders = db.keyspace<{ total: number }>('default');
  const increment = async (key: string): Promise<void> => {
    await cluster.settle(orders.set(key, { total: 100 }));
    await cluster.settle(orders.patch(key, [{ op: 'increment', path: '/total', value: 0.1 + 0.2 }]));
  };
  // Replicas of the previous release must get the same result.
  await increment('before');
  expect((await cluster.settle(db.keyspace('default', text).get('before')))?.value).toBe(
    '{"total":100.30000000000000004}',
  );
  await cluster.settle(db.cluster.change({ finalize: true }));
  await cluster.pass(3000);
  await increment('after');
  expect((await cluster.settle(orders.get('after')))?.value).toEqual({ total: 100.3 });
});
