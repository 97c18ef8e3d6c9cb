import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { expect, it } from 'vitest';

it('a replica applies a split in its log before a snapshot replaces it, however many splits have followed', () =>
  inCluster(
    async (db, world) => {
      const rows = db.keyspace<string>('default');
      await rows.set('z', 'in the right half');
      const listRanges = (server: (typeof world.servers)[number]) => [
        ...(server.node?.ranges.values() ?? []),
      ];
      const before = new Set(listRanges(world.servers[0]).map(({ id }) => id));
      const findNew = (server: (typeof world.servers)[number]) =>
        listRanges(server).find(({ id, descriptor }) => !before.has(id) && descriptor.generation > 0);
      const until = async (isMet: () => boolean): Promise<void> => {
        while (!isMet()) await world.sleep(0.05);
      };
      const splitting = db.cluster.split('default', 'x');
      await until(() => world.servers.some((server) => findNew(server) !== undefined));
      // The follower has the entry, and the message that commits it is lost.
      const leader = world.servers.find((server) => findNew(server) !== undefined)!;
      const right = findNew(leader)!;
      const start = right.descriptor.start.join();
      const left = listRanges(leader).find(({ descriptor }) => descriptor.end.join() === start)!;
      const splitIndex = left.applied.index;
      const follower = world.servers.find(
        (server) => server !== leader && server.node!.ranges.get(left.id)!.raft.stable >= splitIndex,
      )!;
      const hosts = world.servers.map(({ address }) => address.split(':')[0]);
      const host = follower.address.split(':')[0];
      world.network.partition(
        [host],
        hosts.filter((other) => other !== host),
      );
      world.network.breakConnections((from, to) => from === host || to === host);
      await splitting;
      const own = follower.node!.ranges.get(left.id)!;
      for (let i = 10; i > 0; i--) await db.cluster.split('default', `ww${10 + i}`);

      // The old leader would tell the follower how far its log matches, and so that the split is committed.
      const third = world.servers.find((server) => server !== leader && server !== follower)!;
      const next = third.node!.ranges.get(left.id)!;
      for (let i = 0; next.log.firstIndex() <= own.raft.last + 1; i++)
        await rows.set(`w${i % 10}`, String(i).repeat(500));
      left.rouse();
      left.raft.transferLeadership(next.raft.id);
      await until(() => next.isLeader);
      await rows.set('w0', 'in the new term');
      expect(findNew(follower)).toBeUndefined();
      world.network.healAll();
      await until(() => own.applied.index >= splitIndex);
      expect(findNew(follower)?.id).toBe(right.id);
    },
    { settings: { logKeepBytes: 0, logBytesMax: 4096 }, tree: { memtableBytes: 64 * 1024 } },
  ));
