import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';
import type { Server } from './store-cluster.ts';

/** One key in each of the four ranges of the default keyspace. */
const KEYS = ['ant', 'fox', 'owl', 'yak'];
const RANGES = new Set([2, 3, 4, 5]);
/** Three looks of a node at its load. */
const LOOKS_SECONDS = 62;

const leadsOf = ({ node }: Server): number =>
  [...(node?.ranges.values() ?? [])].filter(({ id, isLeader }) => isLeader && RANGES.has(id)).length;

it.each([
  ['stay together on a node that is not busy', 0.1, 0.8, [0, 0, 4]],
  ['stay together on a machine without idle processors', 0.25, 0, [0, 0, 4]],
  ['leave a busy node until it is busy no more', 0.25, 0.8, [0, 2, 2]],
])('leaders %s', async (_, busyPerRange, idle, expected) => {
  const calm = new CalmCluster({
    loadOf: (server) => ({ busy: busyPerRange * leadsOf(server), idle }),
  }).start();
  const leads = (): readonly number[] => calm.cluster.servers.map(leadsOf).toSorted((a, b) => a - b);
  const numbers = calm.connect(0).keyspace<number>('default');
  const write = (value: number): Promise<unknown> =>
    calm.within(Promise.all(KEYS.map((key) => numbers.set(key, value))));
  await write(0);
  expect(leads()).toEqual([0, 0, 4]);
  for (let second = 0; second < LOOKS_SECONDS; second += 5) {
    await calm.pass(5_000);
    await write(second);
  }
  expect(leads()).toEqual(expected);
});
