import { expect, it } from 'vitest';
import { inCluster } from '../../testing/coordination-cluster.ts';

it('a replica applies a split in its log before a snapshot replaces it, however many splits have followed', () =>
  inCluster(
    async (db, world) => {
      const { cluster } = world;
      const rows = db.keyspace<string>('default');
      await rows.set('z', 'in the right half');
      const listRanges = (server: (typeof cluster.servers)[number]) => [
        ...(server.node?.ranges.values() ?? []),
      ];
      const before = new Set(listRanges(cluster.servers[0]).map(({ id }) => id));
      const findNew = (server: (typeof cluster.servers)[number]) =>
        listRanges(server).find(({ id, descriptor }) => !before.has(id) && descriptor.generation > 0);
      const until = async (isMet: () => boolean): Promise<void> => {
        while (!isMet()) await world.sleep(0.05);
      };
      const splitting = db.cluster.split('default', 'x');
      await until(() => cluster.servers.some((server) => findNew(server) !== undefined));
      // The follower has the entry, and the message that commits it is lost.
      const leader = cluster.servers.find((server) => findNew(server) !== undefined)!;
      const right = findNew(leader)!;
      const start = right.descriptor.start.join();
      const left = listRanges(leader).find(({ descriptor }) => descriptor.end.join() === start)!;
      const splitIndex = left.applied.index;
      const follower = cluster.servers.find(
        (server) => server !== leader && server.node!.ranges.get(left.id)!.raft.stable >= splitIndex,
      )!;
      const hosts = cluster.servers.map(({ address }) => address.split(':')[0]);
      const host = follower.address.split(':')[0];
      cluster.network.partition(
        [host],
        hosts.filter((other) => other !== host),
      );
      cluster.network.breakConnections((from, to) => from === host || to === host);
      await splitting;
      const own = follower.node!.ranges.get(left.id)!;
      for (let i = 10; i > 0; i--) await db.cluster.split('default', `ww${10 + i}`);

      // The old leader would tell the follower how far its log matches, and so that the split is committed.
      const third = cluster.servers.find((server) => server !== leader && server !== follower)!;
      const next = third.node!.ranges.get(left.id)!;
      for (let i = 0; next.log.firstIndex() <= own.raft.last + 1; i++)
        await rows.set(`w${i % 10}`, String(i).repeat(500));
      left.rouse();
      left.raft.transferLeadership(next.raft.id);
      await until(() => next.isLeader);
      await rows.set('w0', 'in the new term');
      expect(findNew(follower)).toBeUndefined();
      cluster.network.healAll();
      await until(() => own.applied.index >= splitIndex);
      expect(findNew(follower)?.id).toBe(right.id);
    },
    { settings: { logKeepBytes: 0, logBytesMax: 4096 }, tree: { memtableBytes: 64 * 1024 } },
  ));
