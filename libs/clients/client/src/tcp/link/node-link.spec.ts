import { expect, it } from 'vitest';
import { FakeCluster } from '../../../testing/fake-cluster.ts';
import { put } from '../../../testing/ops.ts';

it('sends what waited behind operations that were given up', async () => {
  const cluster = await FakeCluster.start(1);
  const client = await cluster.readyClient({ proxy: true });
  const { clock } = cluster;
  let isSilent = true;
  cluster.node(1).script = () => isSilent;
  // More than a tenant may have under way.
  const load = { value: new Uint8Array(200_000), tenant: 7 };
  const lost = Promise.allSettled(
    Array.from({ length: 6 }, (_, i) => client.execute(put(`lost-${i}`, { ...load, deadlineMs: 100 }))),
  );
  const later = client.execute(put('later', load));
  await clock.run(50);
  isSilent = false;
  expect((await clock.settle(lost)).map(({ status }) => status)).toEqual(
    Array.from({ length: 6 }, () => 'rejected'),
  );
  expect((await clock.settle(later)).outcome).toBe('applied');
  await client.close();
});
