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
