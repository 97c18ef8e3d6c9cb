import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { expect, it, vi } from 'vitest';

it.each([
  ['is unchanged', false],
  ['is compacted up to the snapshot', true],
])("a follower that installs a snapshot slowly gets no second one while the leader's log %s", (_, compacts) =>
  inCluster(
    async (db, world) => {
      const { servers, network } = world;
      const until = async (isMet: () => boolean): Promise<void> => {
        const deadlineMs = world.nowMs + 30_000;
        while (!isMet() && world.nowMs < deadlineMs) await world.sleep(10);
        expect(isMet()).toBe(true);
      };
      const rows = db.keyspace<string>('default');
      await rows.set('a', 'first');
      const [leader] = servers
        .flatMap(({ node }) => [...node!.ranges.values()])
        .filter(({ isLeader }) => isLeader)
        .toSorted((a, b) => b.applier.writtenRevision - a.applier.writtenRevision);
      const sender = servers.find(({ node }) => node!.ranges.get(leader.id) === leader)!.node!;
      const receiver = servers.find(({ node }) => node !== sender)!;
      const follower = receiver.node!.ranges.get(leader.id)!;
      const [host, ...others] = [...new Set([receiver, ...servers])].map(
        ({ address }) => address.split(':')[0],
      );
      network.partition([host], others);
      network.breakConnections((from, to) => from === host || to === host);
      for (let i = 0; leader.log.firstIndex() <= follower.raft.last + 1; i++) {
        expect(i).toBeLessThan(1000);
        await rows.set('a', String(i).repeat(500));
      }
      await rows.set('a', 'in the log');

      const exports = vi.spyOn(sender.tree, 'exportRange');
      const countExports = (): number =>
        exports.mock.calls.filter(([directory]) => directory.endsWith(`out-${leader.id}-0`)).length;
      const { tree } = receiver.node!;
      const ingest = tree.ingest.bind(tree);
      vi.spyOn(tree, 'ingest').mockImplementation(async (...args) => {
        await world.sleep(2000);
        return ingest(...args);
      });
      const install = vi.spyOn(follower.applier, 'install');
      network.healAll();
      await until(() => install.mock.calls.length > 0);
      if (compacts) {
        const { index } = install.mock.calls[0][0].head.mark;
        await sender.tree.flush();
        expect(leader.log.firstIndex()).toBeLessThanOrEqual(index);
        leader.log.compactTo(index);
      }

      await rows.set('a', 'after the snapshot');
      await until(() => follower.applied.index >= leader.applied.index);
      expect(countExports()).toBe(1);
    },
    { settings: { logKeepBytes: 2048, logBytesMax: 4096 }, tree: { memtableBytes: 64 * 1024 } },
  ),
);
