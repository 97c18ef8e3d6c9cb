import { rangeId } from '@holdfast/io';
import { type Message, MessageKind } from '@holdfast/raft';
import { SimulatedCluster } from '@holdfast/sim';
import { findLeader } from '@holdfast/sim/testing/range-leader';
import { expect, it } from 'vitest';

it('an abandoned merge ends although its right range has just left the node that leads the left one', async () => {
  const cluster = new SimulatedCluster({ nodes: 4 }).startAll();
  const client = cluster.connect(0);
  await cluster.settle(client.cluster.split('default', 'mango'));
  // Each range gives up one of its four replicas.
  await cluster.pass(10_000);
  const { server, replica: left } = findLeader(cluster, 'man');
  const others = cluster.servers.filter((other) => other !== server).map(({ id }) => id);
  await cluster.settle(client.cluster.move(findLeader(cluster, 'mango').replica.id, others));
  const hasLeft = (): boolean =>
    server.node!.ranges.get(findLeader(cluster, 'mango').replica.id) === undefined;
  await cluster.pass(8_000);
  expect([hasLeft(), left.isLeader]).toEqual([true, true]);

  // As if the leader had requested the merge just before the last change of the members of the right range.
  const { id: right, descriptor } = findLeader(cluster, 'mango').replica;
  left.proposeStep({ kind: 'begin', right, generation: descriptor.generation - 1 });
  server.node!.ranges.wake(left);
  await cluster.pass(100);
  expect(left.descriptor.merging).toMatchObject({ isAbandoned: true });
  await cluster.pass(5_000);
  expect(left.descriptor.merging).toBeUndefined();
});

it('an abandoned merge ends although the leader of its right range does not have the left one', async () => {
  const cluster = new SimulatedCluster({ nodes: 4 }).startAll();
  const client = cluster.connect(0);
  await cluster.settle(client.cluster.split('default', 'mango'));
  await cluster.pass(10_000);
  const { server, replica: left } = findLeader(cluster, 'man');
  const { voters } = left.descriptor.conf;
  const stranger = cluster.servers.find(({ id }) => !voters.includes(id))!;
  const nodes = [server.id, stranger.id, voters.find((id) => id !== server.id)!];
  await cluster.settle(client.cluster.move(findLeader(cluster, 'mango').replica.id, nodes));
  const hasMoved = (): boolean => {
    const conf = stranger.node!.ranges.at(left.descriptor.end)?.descriptor.conf;
    return (
      conf?.voters.includes(stranger.id) === true && conf.votersOutgoing.length + conf.learners.length === 0
    );
  };
  await cluster.scheduler.runUntil(cluster.scheduler.nowUs + 60_000_000, hasMoved);
  await cluster.pass(100);
  const { server: before, replica: right } = findLeader(cluster, 'mango');
  expect(right.descriptor.conf.voters).toContain(stranger.id);
  right.raft.transferLeadership(stranger.id);
  before.node!.ranges.wake(right);
  await cluster.pass(300);
  expect([findLeader(cluster, 'mango').server.id, left.isLeader]).toEqual([stranger.id, true]);

  // As if the leader had requested the merge just before the last change of the members of the left range.
  left.proposeStep({ kind: 'begin', right: right.id, generation: right.descriptor.generation });
  server.node!.ranges.wake(left);
  const { index } = left.applied;
  await cluster.pass(500);
  expect([left.applied.index - index, left.descriptor.merging]).toEqual([3, undefined]);
});

it('a node removes the empty replica that a delayed heartbeat of a merged range has created', async () => {
  const cluster = new SimulatedCluster().startAll();
  await cluster.settle(cluster.connect(0).keyspace('default').set('key', 1));
  const merged = rangeId(999);
  const { onReady, servers } = cluster;
  const addHeartbeat: Parameters<typeof onReady.add>[0] = (_server, _range, { messages }) => {
    const heartbeat = messages.find(({ kind }) => kind === MessageKind.heartbeatRequest);
    if (heartbeat === undefined) return;
    (messages as Message[]).push({ ...heartbeat, group: merged, commit: 0, reject: false });
    onReady.delete(addHeartbeat);
  };
  onReady.add(addHeartbeat);
  const exists = (): boolean => servers.some(({ node }) => node!.ranges.get(merged) !== undefined);
  await cluster.scheduler.runUntil(cluster.scheduler.nowUs + 10_000_000, exists);
  expect(exists()).toBe(true);
  await cluster.scheduler.runUntil(cluster.scheduler.nowUs + 120_000_000, () => !exists());
  expect(exists()).toBe(false);
});
