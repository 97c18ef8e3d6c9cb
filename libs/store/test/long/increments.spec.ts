import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

it('an increment rounds its sum as SQL does', async () => {
  const cluster = new SimulatedCluster({}).startAll();
  const orders = cluster.connect(0).keyspace<{ total: number }>('default');
  await cluster.settle(orders.set('a', { total: 100 }));
  await cluster.settle(orders.patch('a', [{ op: 'increment', path: '/total', value: 0.1 + 0.2 }]));
  expect((await cluster.settle(orders.get('a')))?.value).toEqual({ total: 100.3 });
});
