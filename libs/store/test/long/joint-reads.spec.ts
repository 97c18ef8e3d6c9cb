import type { Keyspace } from '@holdfast/client';
import { RangesCluster } from '@holdfast/sim/testing/ranges-cluster';
import { expect, it } from 'vitest';

const KEYS = Array.from({ length: 12 }, (_, i) => `m/${i + 10}`);

/** Each key has a range of its own and the value 1. All ranges sleep. */
async function sleepingRanges(): Promise<{
  readonly simulated: RangesCluster;
  readonly numbers: Keyspace<number>;
}> {
  const simulated = new RangesCluster();
  const numbers = simulated.client.keyspace<number>('default');
  for (const key of KEYS) await simulated.settle(simulated.client.cluster.split('default', key));
  await simulated.settle(numbers.setMany(KEYS.map((key) => [key, 1] as const)));
  await simulated.pass(5000);
  return { simulated, numbers };
}

async function valuesOf(numbers: Keyspace<number>): Promise<readonly unknown[]> {
  const items = await Promise.all(KEYS.map((key) => numbers.get(key, { deadlineMs: 20_000 })));
  return items.map((item) => item?.value);
}

it('strong reads of many ranges send no Raft message', async () => {
  const { simulated, numbers } = await sleepingRanges();
  const woken = new Set<number>();
  simulated.onReady.add((_, range) => void woken.add(range));
  expect(await simulated.settle(valuesOf(numbers))).toEqual(KEYS.map(() => 1));
  expect([...woken]).toEqual([]);
});

it('a leader that is cut off from the others returns no old value', async () => {
  const { simulated, numbers } = await sleepingRanges();
  const { old, other } = await simulated.replaceLeaderUnnoticed();
  await simulated.settle(other.keyspace<number>('default').setMany(KEYS.map((key) => [key, 2] as const)));
  expect([...old.node!.ranges.values()].every(({ isLeader }) => isLeader)).toBe(true);
  expect(await simulated.settle(valuesOf(numbers))).toEqual(KEYS.map(() => 2));
});
