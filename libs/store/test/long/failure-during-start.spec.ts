import { type Disk, DiskError } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

/** The disk, except that no table can be created. */
function withoutNewTables(disk: Disk, onFailure: () => void): Disk {
  const open: Disk['open'] = (path, create) => {
    if (create !== 'exclusive' || !path.endsWith('.sst')) return disk.open(path, create);
    onFailure();
    return Promise.reject(new DiskError('EIO', 'open', path));
  };
  return new Proxy(disk, {
    get: (target, name) =>
      name === 'open' ? open : (Reflect.get(target, name) as () => unknown).bind(target),
  });
}

it('a node whose tree breaks while it recovers does not start, and starts once its disk works', async () => {
  const tree = { level0CompactionTables: 100, level0StallTables: 200 };
  let failures = 0;
  const world = new SimulatedCluster({
    nodes: 1,
    settings: { memtableBytes: 4 * 1024 },
    tree,
    wrapDisk: ({ disk }, life) =>
      life === 2 ? withoutNewTables(disk, () => (failures = ++world.servers[0].diskFaults)) : disk,
  }).startAll();
  const { coverage } = world;
  const keys = world.connect(0).keyspace<string>('default');
  for (let i = 0; i < 20; i++) await world.settle(keys.set('key', `${i}`.padEnd(2_000)));
  const [server] = world.servers;
  world.kill(server, 'kill');
  // The next process finds a compaction due as soon as it has opened its tree.
  tree.level0CompactionTables = 1;
  world.start(server);
  await world.pass(10_000, () => server.node !== undefined);
  expect([failures, coverage.count('node stopped at a disk error'), server.machine.lives]).toEqual([1, 1, 3]);
  expect((await world.settle(keys.get('key')))?.value).toBe('19'.padEnd(2_000));
});
