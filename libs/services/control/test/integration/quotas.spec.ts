import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { expect, it } from 'vitest';

const QUOTA_BYTES = 100_000;
/** Longer than the interval between two measurements. */
const QUOTA_LAG_MS = 7000;

/** The sizes of the rows and of the message of each keyspace, in percent of its quota. */
const KEYSPACES = [
  { name: 'more-rows', rows: [80], message: 30, isFull: true },
  { name: 'more-messages', rows: [30], message: 80, isFull: true },
  { name: 'three-ranges', rows: [40, 40, 40], isFull: true },
  { name: 'only-messages', rows: [], message: 110, isFull: true },
  { name: 'mostly-rows', rows: [60], message: 30, isFull: false },
  { name: 'mostly-messages', rows: [30], message: 60, isFull: false },
];

it('a quota limits the sum of the rows in all ranges of a keyspace and of its queues', () =>
  inCluster(async (db, world) => {
    const toText = (percent: number): string => 'x'.repeat((percent * QUOTA_BYTES) / 100);
    for (const { name, rows, message } of KEYSPACES) {
      await db.keyspaces.create(name);
      for (const [i, percent] of rows.entries()) {
        await db.keyspace(name).set(`k${i}`, toText(percent));
        if (i > 0) await db.cluster.split(name, `k${i}`);
      }
      if (message !== undefined) await db.keyspace(name).queue('q').enqueue(toText(message));
      await db.keyspaces.update(name, { quotaBytes: QUOTA_BYTES });
    }
    await world.sleep(QUOTA_LAG_MS);
    for (const { name, isFull } of KEYSPACES) {
      const keys = db.keyspace(name);
      const results = await Promise.allSettled([keys.set('more', 1), keys.queue('q').enqueue(1)]);
      const expected = isFull ? { reason: { code: 'HF_KEYSPACE_FULL' } } : { status: 'fulfilled' };
      expect(results, name).toMatchObject([expected, expected]);
    }
  }));
