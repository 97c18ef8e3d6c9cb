import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';

const LEADERLESS = { replication: { mode: 'leaderless', factor: 3 } } as const;

it('replicas report on a keyspace that is newer than the map of the client, also under a used name', async () => {
  const calm = new CalmCluster().start();
  const { keyspaces } = calm.connect(0);
  for (const round of ['new name', 'used name']) {
    await calm.within(keyspaces.create('carts', LEADERLESS));
    const states = await calm.within(keyspaces.replicas('carts'));
    const answers = states.map(({ report, failure }) => failure?.message ?? report?.keys);
    expect(answers, round).toEqual([0, 0, 0]);
    await calm.within(keyspaces.delete('carts'));
  }
});
