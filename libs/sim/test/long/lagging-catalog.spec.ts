import { expect, it } from 'vitest';
import { isolate } from '../../src/cluster/isolation.ts';
import { CalmCluster } from '../../testing/calm-cluster.ts';

// A known fault: a client takes three maps without a keyspace for the proof that it does not exist. When the absence is
// confirmed by the leader of `meta`, this test fails. It must then require an error that can be retried, and the world
// `leaderless` needs no warm-up any more.
it('a client that reaches only a node without a majority does not yet find a keyspace that this node has missed', async () => {
  const world = new CalmCluster().start();
  const { cluster } = world;
  await world.pass(2_000);
  const [lagging, ...others] = cluster.serverHosts.toReversed();
  const [creator, reader] = [cluster.newClient(), cluster.newClient()];
  isolate(cluster, lagging, [...others, cluster.clientHosts[0]]);
  isolate(cluster, cluster.clientHosts[1], others);
  await world.within(creator.keyspaces.create('orders', {}, { deadlineMs: 20_000 }));
  await expect(
    world.within(reader.keyspace('orders').get('a', { deadlineMs: 20_000 })),
  ).rejects.toMatchObject({
    code: 'HF_KEYSPACE_NOT_FOUND',
  });
});
