import { type HoldfastError, type Operation, OpKind } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { startTestCluster } from './index.ts';

/** Large reads at the same time. The simulated network takes 9 ms for each value. */
const LARGE_READS = 16;

it('small reads of one tenant do not wait for the large values of another', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const client = cluster.connect();
  await client.keyspace('default').set('large', 'v'.repeat(900_000));
  await client.keyspace('default').set('small', 'v');
  const read = (tenant: number, key: string, done: () => void): void => {
    const operation: Operation = { kind: OpKind.get, keyspace: 'default', key: utf8(key), tenant };
    client.submit(operation, { done, failed: (error: HoldfastError) => expect.fail(error.message) }, 0);
  };
  let slowestMs = 0;
  let left = LARGE_READS;
  await new Promise<void>((resolve) => {
    const next = (): void => {
      const sinceMs = cluster.nowMs;
      read(2, 'small', () => {
        slowestMs = Math.max(slowestMs, cluster.nowMs - sinceMs);
        if (left > 0) next();
        else resolve();
      });
    };
    for (let i = 0; i < LARGE_READS; i++) read(1, 'large', () => left--);
    next();
  });
  expect(slowestMs).toBeLessThan(40);
});
