import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

const LEADERLESS = { replication: { mode: 'leaderless', factor: 3 } } as const;

it('replicas report on a keyspace that is newer than the map of the client, also under a used name', async () => {
  const cluster = new SimulatedCluster().startAll();
  const { keyspaces } = cluster.connect(0);
  for (const round of ['new name', 'used name']) {
    await cluster.settle(keyspaces.create('carts', LEADERLESS));
    const states = await cluster.settle(keyspaces.replicas('carts'));
    const answers = states.map(({ report, failure }) => failure?.message ?? report?.keys);
    expect(answers, round).toEqual([0, 0, 0]);
    await cluster.settle(keyspaces.delete('carts'));
  }
});
