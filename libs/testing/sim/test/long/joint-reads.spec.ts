import type { Keyspace } from '@holdfast/client';
import { expect, it } from 'vitest';
import { RangesCluster } from '../../testing/ranges-cluster.ts';

const KEYS = Array.from({ length: 12 }, (_, i) => `m/${i + 10}`);

/** Each key has a range of its own and the value 1. All ranges sleep. */
async function sleepingRanges(): Promise<{
  readonly calm: RangesCluster;
  readonly numbers: Keyspace<number>;
}> {
  const calm = new RangesCluster();
  const numbers = calm.client.keyspace<number>('default');
  for (const key of KEYS) await calm.within(calm.client.cluster.split('default', key));
  await calm.within(numbers.setMany(KEYS.map((key) => [key, 1] as const)));
  await calm.pass(5000);
  return { calm, numbers };
}

async function valuesOf(numbers: Keyspace<number>): Promise<readonly unknown[]> {
  const items = await Promise.all(KEYS.map((key) => numbers.get(key, { deadlineMs: 20_000 })));
  return items.map((item) => item?.value);
}

it('strong reads of many ranges send no Raft message', async () => {
  const { calm, numbers } = await sleepingRanges();
  const woken = new Set<number>();
  calm.cluster.onReady.add((_, range) => void woken.add(range));
  expect(await calm.within(valuesOf(numbers))).toEqual(KEYS.map(() => 1));
  expect([...woken]).toEqual([]);
});

it('a leader that is cut off from the others returns no old value', async () => {
  const { calm, numbers } = await sleepingRanges();
  const { old, other } = await calm.replaceLeaderUnnoticed();
  await calm.within(other.keyspace<number>('default').setMany(KEYS.map((key) => [key, 2] as const)));
  expect([...old.node!.ranges.values()].every(({ isLeader }) => isLeader)).toBe(true);
  expect(await calm.within(valuesOf(numbers))).toEqual(KEYS.map(() => 2));
});
