import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { expect, it } from 'vitest';

// A node that restarts after the last chunk of a snapshot loses it, but still gets the message that announces it.
it('a replica ignores the announcement of a snapshot that it has not installed', () =>
  inCluster(async (db, world) => {
    const { servers, network } = world;
    const rows = db.keyspace<number>('default');
    await rows.set('a', 1);
    const [leader] = servers
      .flatMap(({ node }) => [...node!.ranges.values()])
      .filter(({ isLeader }) => isLeader)
      .toSorted((a, b) => b.applier.writtenRevision - a.applier.writtenRevision);
    const server = servers.find(({ node }) => node!.ranges.get(leader.id) !== leader)!;
    const { ranges } = server.node!;
    const follower = ranges.get(leader.id)!;
    const [host, ...others] = [...new Set([server, ...servers])].map(({ address }) => address.split(':')[0]);
    network.partition([host], others);
    await rows.set('a', 2);

    const { index, term } = leader.applied;
    const snapshot = { index, term, conf: leader.descriptor.conf };
    ranges.step(follower, leader.raft.snapshotMessage(follower.raft.id, snapshot));
    expect(follower.raft.last).toBeLessThan(index);

    network.healAll();
    await rows.set('a', 3);
    while (follower.applied.index <= index) await world.sleep(10);
  }));
