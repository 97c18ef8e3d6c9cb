import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';

it('a status shows a node as connected as soon as it is back, although it leads no range', async () => {
  const calm = new CalmCluster().start();
  const { cluster } = calm.connect(0);
  const listConnected = async (): Promise<number[]> => {
    const { members } = await calm.within(cluster.status());
    return members.filter(({ connected }) => connected).map(({ id }) => id);
  };
  expect(await listConnected()).toEqual([1, 2, 3]);

  const third = calm.cluster.servers[2];
  calm.cluster.kill(third, 'kill');
  await calm.pass(5000);
  expect(await listConnected()).toEqual([1, 2]);

  calm.cluster.start(third);
  await calm.pass(1000);
  expect(await listConnected()).toEqual([1, 2, 3]);
});
