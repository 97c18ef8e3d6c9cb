import { utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';
import { findLeader } from '../../testing/range-leader.ts';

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

/** The leaders as the nodes themselves know them. */
function listLeaders({ cluster }: CalmCluster): { id: number; leader: number }[] {
  return cluster.servers
    .flatMap(({ id: leader, node }) =>
      [...node!.ranges.values()].filter(({ isLeader }) => isLeader).map(({ id }) => ({ id, leader })),
    )
    .sort((a, b) => a.id - b.id);
}

it('a status and a list of ranges name the current leaders after a drain and an undrain', async () => {
  const calm = new CalmCluster().start();
  const [operator, watcher, lister] = [0, 1, 2].map((i) => calm.connect(i).cluster);
  await calm.within(Promise.all([watcher.status(), lister.fetchRanges()]));
  const drained = findLeader(calm.cluster, 'ant').server.id;
  for (const change of [{ drain: [drained] }, { undrain: [drained] }]) {
    await calm.within(operator.change({ add: [], remove: [], ...change }));
    await calm.pass(10_000);
    expect((await calm.within(watcher.status())).ranges).toEqual(listLeaders(calm));
    expect(await calm.within(lister.fetchRanges())).toEqual(
      expect.arrayContaining(listLeaders(calm).map((range) => expect.objectContaining(range) as unknown)),
    );
  }
});

it('a former leader says that it has served a strong read as a follower, and gets no further ones', async () => {
  const calm = new CalmCluster().start();
  const client = calm.connect(0);
  const read = { kind: OpKind.get, keyspace: 'default', key: utf8('ant') };
  const readRole = async (): Promise<string> => (await calm.within(client.execute(read))).role;
  await calm.within(client.keyspace('default').set('ant', 1));
  await calm.within(client.cluster.status());
  const drain = [findLeader(calm.cluster, 'ant').server.id];
  await calm.within(calm.connect(1).cluster.change({ add: [], remove: [], drain }));
  await calm.pass(10_000);
  expect([await readRole(), await readRole()]).toEqual(['follower', 'leader']);
});

it('a client that cannot reach a leader reads at a follower, and still names the leader', async () => {
  const calm = new CalmCluster().start();
  const client = calm.connect(0);
  const numbers = client.keyspace<number>('default');
  await calm.within(numbers.set('ant', 1));
  const { server, replica } = findLeader(calm.cluster, 'ant');
  calm.cluster.network.partition([server.machine.host], calm.cluster.clientHosts);
  await calm.pass(20_000);
  expect((await calm.within(numbers.get('ant', { deadlineMs: 20_000 })))?.value).toBe(1);
  expect((await calm.within(client.cluster.status())).ranges).toContainEqual({
    id: replica.id,
    leader: server.id,
  });
});
