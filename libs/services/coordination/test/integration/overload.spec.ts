import { utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';

const WRITES = 400;

it('a renewal passes the backlog of its own tenant, which the client reports', async () => {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const db = cluster.connect(0);
  await cluster.pass(3000);
  const { id } = await cluster.settle(db.coordination.grantLease(60_000));
  let written = 0;
  const put = async (tenant: number, bytes: number): Promise<void> => {
    await db.execute({
      kind: OpKind.put,
      keyspace: 'default',
      key: utf8('k'),
      value: new Uint8Array(bytes),
      tenant,
      deadlineMs: 60_000,
    });
    written++;
  };
  // Beside another tenant, a backlog is sent frame by frame.
  await cluster.settle(put(2, 1));
  const backlog = Promise.all(Array.from({ length: WRITES }, () => put(1, 10_000)));
  const renewal = db.coordination.renewLease(id, { tenant: 1 }).then(() => written);
  expect(await cluster.settle(renewal)).toBeLessThan(WRITES / 2);
  await cluster.pass(20);
  expect(db.getBacklogMs(1)).toBeGreaterThan(0);
  expect(db.getBacklogMs(2)).toBe(0);
  await cluster.settle(backlog, 60_000);
  expect(db.getBacklogMs(1)).toBe(0);
});
