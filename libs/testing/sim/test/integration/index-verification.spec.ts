import { expect, it } from 'vitest';
import { SimulatedCluster } from '../../src/cluster/simulated-cluster.ts';

it('verify reports a conflict, and no missing keyspace, when a rebuild replaces the index meanwhile', async () => {
  const cluster = new SimulatedCluster().startAll();
  const { indexes } = cluster.connect(0);
  const operator = cluster.connect(1);
  const built = async (): Promise<void> => {
    while ((await operator.indexes.describe('default', 'by-mail')).state !== 'ready');
    await operator.indexes.settle();
  };
  await cluster.settle(operator.keyspace('default').set('ada', { mail: 'ada@example.com' }));
  await cluster.settle(indexes.create('default', 'by-mail', ['mail'], { unique: true }).then(built));
  // The verifying client is far away: the rebuild takes less time than one of its round trips.
  for (const host of cluster.serverHosts) cluster.network.link(host, cluster.clientHosts[0]).clogMs = 300;
  const verified = indexes.verify('default', 'by-mail').catch((error: unknown) => error);
  await cluster.pass(900);
  await cluster.settle(operator.indexes.rebuild('default', 'by-mail').then(built));
  expect(await cluster.settle(verified)).toMatchObject({ code: 'HF_CONFLICT' });
});
