import { utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { findLeader } from '@holdfast/sim/testing/range-leader';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';

it('a status shows a node as connected as soon as it is back, although it leads no range', async () => {
  const simulated = new SimulatedCluster().startAll();
  const { cluster } = simulated.connect(0);
  const listConnected = async (): Promise<number[]> => {
    const { members } = await simulated.settle(cluster.status());
    return members.filter(({ connected }) => connected).map(({ id }) => id);
  };
  expect(await listConnected()).toEqual([1, 2, 3]);

  const third = simulated.servers[2];
  simulated.kill(third, 'kill');
  await simulated.pass(5000);
  expect(await listConnected()).toEqual([1, 2]);

  simulated.start(third);
  await simulated.pass(1000);
  expect(await listConnected()).toEqual([1, 2, 3]);
});

/** The leaders as the nodes themselves know them. */
function listLeaders(cluster: SimulatedCluster): { id: number; leader: number }[] {
  return cluster.servers
    .flatMap(({ id: leader, node }) =>
      [...node!.ranges.values()].filter(({ isLeader }) => isLeader).map(({ id }) => ({ id, leader })),
    )
    .sort((a, b) => a.id - b.id);
}

it('a status and a list of ranges name the current leaders after a drain and an undrain', async () => {
  const simulated = new SimulatedCluster().startAll();
  const [operator, watcher, lister] = [0, 1, 2].map((i) => simulated.connect(i).cluster);
  await simulated.settle(Promise.all([watcher.status(), lister.fetchRanges()]));
  const drained = findLeader(simulated, 'ant').server.id;
  for (const change of [{ drain: [drained] }, { undrain: [drained] }]) {
    await simulated.settle(operator.change({ add: [], remove: [], ...change }));
    await simulated.pass(10_000);
    expect((await simulated.settle(watcher.status())).ranges).toEqual(listLeaders(simulated));
    expect(await simulated.settle(lister.fetchRanges())).toEqual(
      expect.arrayContaining(
        listLeaders(simulated).map((range) => expect.objectContaining(range) as unknown),
      ),
    );
  }
});

it('a former leader says that it has served a strong read as a follower, and gets no further ones', async () => {
  const simulated = new SimulatedCluster().startAll();
  const client = simulated.connect(0);
  const read = { kind: OpKind.get, keyspace: 'default', key: utf8('ant') };
  const readRole = async (): Promise<string> => (await simulated.settle(client.execute(read))).role;
  await simulated.settle(client.keyspace('default').set('ant', 1));
  await simulated.settle(client.cluster.status());
  const drain = [findLeader(simulated, 'ant').server.id];
  await simulated.settle(simulated.connect(1).cluster.change({ add: [], remove: [], drain }));
  await simulated.pass(10_000);
  expect([await readRole(), await readRole()]).toEqual(['follower', 'leader']);
});

it('a client that cannot reach a leader reads at a follower, and still names the leader', async () => {
  const simulated = new SimulatedCluster().startAll();
  const client = simulated.connect(0);
  const numbers = client.keyspace<number>('default');
  await simulated.settle(numbers.set('ant', 1));
  const { server, replica } = findLeader(simulated, 'ant');
  simulated.network.partition([server.machine.host], simulated.clientHosts);
  await simulated.pass(20_000);
  expect((await simulated.settle(numbers.get('ant', { deadlineMs: 20_000 })))?.value).toBe(1);
  expect((await simulated.settle(client.cluster.status())).ranges).toContainEqual({
    id: replica.id,
    leader: server.id,
  });
});
