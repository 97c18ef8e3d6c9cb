import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';
import { leaderOf } from '../../testing/range-leader.ts';

it('an abandoned merge ends although its right range has just left the node that leads the left one', async () => {
  const calm = new CalmCluster({ nodes: 4 }).start();
  const client = calm.connect(0);
  await calm.within(client.cluster.split('default', 'mango'));
  // Each range gives up one of its four replicas.
  await calm.pass(10_000);
  const { server, replica: left } = leaderOf(calm.cluster, 'man');
  const others = calm.cluster.servers.filter((other) => other !== server).map(({ id }) => id);
  await calm.within(client.cluster.move(leaderOf(calm.cluster, 'mango').replica.id, others));
  const hasLeft = (): boolean =>
    server.node!.ranges.get(leaderOf(calm.cluster, 'mango').replica.id) === undefined;
  await calm.pass(8_000);
  expect([hasLeft(), left.isLeader]).toEqual([true, true]);

  // As if the leader had requested the merge just before the last change of the members of the right range.
  const { id: right, descriptor } = leaderOf(calm.cluster, 'mango').replica;
  left.proposeStep({ kind: 'begin', right, generation: descriptor.generation - 1 });
  server.node!.ranges.wake(left);
  await calm.pass(100);
  expect(left.descriptor.merging).toMatchObject({ isAbandoned: true });
  await calm.pass(5_000);
  expect(left.descriptor.merging).toBeUndefined();
});
