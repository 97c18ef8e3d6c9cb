import { utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';

it('a write that is applied after its deadline is charged', async () => {
  const world = new SimulatedCluster({
    nodes: 3,
    latency: { minMs: 40, meanMs: 41, spikes: 0, bandwidth: 100_000 },
  }).startAll();
  const client = world.connect(0);
  let charged = 0;
  const meter = { chargeWritten: (bytes: number) => void (charged += bytes) };
  const put = { kind: OpKind.put, keyspace: 'default', key: utf8('a'), value: new Uint8Array(99), meter };
  await world.settle(client.execute(put));
  await expect(world.settle(client.execute({ ...put, deadlineMs: 10 }))).rejects.toMatchObject({
    outcome: 'unknown',
  });
  await world.pass(500);
  expect(charged).toBe(200);
});

it('a small patch is charged for its row, and a write with an unknown outcome for its request', async () => {
  const world = new SimulatedCluster({ nodes: 3 }).startAll();
  const client = world.connect(0);
  let charged = 0;
  const meter = { chargeWritten: (bytes: number) => void (charged += bytes) };
  const put = {
    kind: OpKind.put,
    key: utf8('a'),
    value: utf8('{}'),
    contentType: utf8('application/json'),
    meter,
  };
  await world.settle(client.keyspace('default').set('a', { text: 'x'.repeat(900) }));
  await world.settle(client.execute({ ...put, keyspace: 'default', patchFlags: 0 }));
  expect(charged).toBeCloseTo(900, -2);

  await world.settle(client.keyspaces.create('k', { replication: { mode: 'leaderless', write: 3 } }));
  await world.settle(client.execute({ ...put, keyspace: 'k' }));
  charged = 0;
  world.servers[2]!.machine.process!.pause();
  const late = client.execute({ ...put, keyspace: 'k' });
  await expect(world.settle(late)).rejects.toMatchObject({ outcome: 'unknown' });
  await world.pass(500);
  // The client makes two attempts, and the replicas store both.
  expect(charged).toBe(2 * 3);
});
