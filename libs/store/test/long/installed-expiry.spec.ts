import { text } from '@holdfast/client';
import { SimulatedCluster } from '@holdfast/sim';
import { findLeader } from '@holdfast/sim/testing/range-leader';
import { expect, it } from 'vitest';

const TTL_MS = 60_000;

it('a former leader sweeps the keys that it has received in a snapshot', async () => {
  const cluster = new SimulatedCluster({ settings: { logKeepBytes: 0, logBytesMax: 1024 } }).startAll();
  const rows = cluster.connect(0).keyspace('default', text);
  await cluster.settle(rows.set('a', 'stays'));
  await cluster.pass(2000);
  const { server: away, replica } = findLeader(cluster, 'a');

  const [host, ...others] = [...new Set([away, ...cluster.servers])].map(
    ({ address }) => address.split(':')[0],
  );
  cluster.network.partition([host], others);
  await cluster.pass(10_000);
  await cluster.settle(rows.set('a/expires', 'soon', { ttlMs: TTL_MS }));
  const { server, replica: successor } = findLeader(
    { servers: cluster.servers.filter((one) => one !== away) },
    'a',
  );
  const { last } = successor.raft;
  for (let i = 0; successor.log.firstIndex() <= last; i++)
    await cluster.settle(rows.set('a', String(i).repeat(500)));
  cluster.network.breakConnections((from, to) => from === host || to === host);
  cluster.network.healAll();
  await cluster.pass(10_000, () => replica.applied.index === successor.applied.index);
  successor.raft.transferLeadership(away.id);
  server.node!.ranges.wake(successor);
  await cluster.pass(5000, () => replica.isLeader);

  const watched = (async () => {
    for await (const { type } of rows.watch({ prefix: 'a/' })) if (type !== 'progress') return type;
    return undefined;
  })();
  expect(await cluster.settle(watched, 2 * TTL_MS)).toBe('expire');
  expect(replica.isLeader).toBe(true);
});
