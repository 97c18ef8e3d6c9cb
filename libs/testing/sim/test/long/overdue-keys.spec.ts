import { TICK_MS } from '@holdfast/store';
import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';
import { leaderFrom, separate } from '../../testing/range-leader.ts';

/** Ten sweeps. One per tick would take half a second. */
const KEYS = 5000;

it('removes keys that are long overdue without waiting for ticks', async () => {
  const calm = new CalmCluster().start();
  const numbers = calm.connect(0).keyspace<number>('default');
  const keys = Array.from({ length: KEYS }, (_, i) => `overdue/${i}`);
  await calm.within(Promise.all(keys.map((key) => numbers.set(key, 1, { ttlMs: 60_000 }))));
  const stored = async (): Promise<number> => {
    let count = 0;
    for await (const { key } of calm.cluster.servers[0].node!.tree.scan()) {
      if (new TextDecoder().decode(key).includes('overdue/')) count++;
    }
    return count;
  };
  // Each has a second key for its expiry.
  expect(await calm.within(stored())).toBe(2 * KEYS);
  calm.cluster.sleep(120_000);
  await calm.pass(250);
  expect(await calm.within(stored())).toBe(0);
});

it('sweeps overdue keys once per tick while a transaction has locked them', async () => {
  const calm = new CalmCluster({ settings: { leaders: 'spread' } }).start();
  const { cluster, scheduler } = calm;
  const numbers = calm.connect(0).keyspace<number>('default');
  // More than one sweep takes.
  const keys = Array.from({ length: 600 }, (_, i) => `overdue/${i}`);
  await calm.within(Promise.all([...keys, 'z'].map((key) => numbers.set(key, 1, { ttlMs: 60_000 }))));
  const { server, node, range } = leaderFrom(cluster, 'k');
  const { locks, raft } = node.ranges.get(range)!;
  const transaction = keys.reduce((all, key) => all.set(key, 2), numbers.atomic().set('z', 2));
  const committing = transaction.commit().catch(() => undefined);
  await scheduler.runUntil(scheduler.nowUs + 1_000_000, () => locks.held.size > 0);
  separate(cluster, server, leaderFrom(cluster, 's').server);
  cluster.sleep(120_000);
  const before = raft.last;
  await calm.pass(4 * TICK_MS);
  expect(locks.held.size).toBe(1);
  // Each sweep of a tick is followed by one more, which finds the same keys.
  expect(raft.last - before).toBeGreaterThan(0);
  expect(raft.last - before).toBeLessThanOrEqual(2 * 4 + 1);
  await calm.within(committing);
});
