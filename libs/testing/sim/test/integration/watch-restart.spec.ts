import type { DirectClient } from '@holdfast/client/direct';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { SimulatedCluster } from '../../src/cluster/simulated-cluster.ts';

const RETENTION_MS = 30_000;

/** The oldest revision from which a watch of everything can begin, or 0 when it has begun. */
async function begin(client: DirectClient, from: number): Promise<number> {
  try {
    for await (const _ of client.keyspace('default').watch({ from, progress: true })) return 0;
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'HF_COMPACTED') return error.revision ?? 0;
    throw error;
  }
  return 0;
}

it('a watch that is too old can begin at the revision of its error, in every range', async () => {
  const world = new SimulatedCluster({
    settings: { retentionMs: RETENTION_MS, watch: { ringBytesMax: 1 } },
  }).startAll();
  await world.pass(3_000);
  const client = world.connect(0);
  const values = client.keyspace('default');
  const { revision } = await world.settle(values.set('a', 1));
  await world.settle(values.set('a', 2));
  await world.pass(2 * RETENTION_MS);
  for (const key of ['m', 'z']) for (const n of [1, 2, 3]) await world.settle(values.set(key, n));
  await world.pass(RETENTION_MS + 5_000);
  for (const key of ['m', 'z']) await world.settle(values.set(key, 4));
  const told = await world.settle(begin(client, revision - 1));
  expect(told).toBeGreaterThan(revision);
  expect(await world.settle(begin(client, told))).toBe(0);
});
