import { text } from '@holdfast/client';
import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';

it('an increment rounds its sum as SQL does, once the upgrade to version 5 is finalized', async () => {
  const calm = new CalmCluster({ settings: { commandVersion: 4, finalize: 'manual' } }).start();
  const db = calm.connect(0);
  const orders = db.keyspace<{ total: number }>('default');
  const increment = async (key: string): Promise<void> => {
    await calm.within(orders.set(key, { total: 100 }));
    await calm.within(orders.patch(key, [{ op: 'increment', path: '/total', value: 0.1 + 0.2 }]));
  };
  // Replicas of the previous release must get the same result.
  await increment('before');
  expect((await calm.within(db.keyspace('default', text).get('before')))?.value).toBe(
    '{"total":100.30000000000000004}',
  );
  await calm.within(db.cluster.change({ finalize: true }));
  await calm.pass(3000);
  await increment('after');
  expect((await calm.within(orders.get('after')))?.value).toEqual({ total: 100.3 });
});
