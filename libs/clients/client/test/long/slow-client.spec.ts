import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

it('a client with a slow connection writes large values', async () => {
  const world = new SimulatedCluster().startAll();
  const { network, servers } = world;
  const client = world.connect(0);
  await world.settle(client.ready());
  // A value takes three seconds.
  for (const { machine } of servers) network.link('10.0.1.0', machine.host).bandwidth = 300;
  const value = 'x'.repeat(900_000);
  const rows = Array.from({ length: 4 }, (_, i) => [`large/${i}`, value] as const);
  const writing = client.keyspace<string>('default').setMany(rows, { deadlineMs: 20_000 });
  await expect(world.settle(writing)).resolves.toHaveLength(rows.length);
});
