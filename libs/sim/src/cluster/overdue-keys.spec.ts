import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';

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
