import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

const ROWS = 501;

it('concurrent changes of many rows are completed, or refused before they write', async () => {
  const latency = { minMs: 40, meanMs: 1, spikes: 0, bandwidth: 100_000 };
  const cluster = new SimulatedCluster({ nodes: 1, latency }).startAll();
  const db = cluster.connect(0);
  await cluster.pass(3000);
  await cluster.settle(
    db.keyspace('default').setMany(Array.from({ length: ROWS }, (_, i) => [`k${i}`, { n: 0 }] as const)),
  );
  const update = (): Promise<unknown> =>
    db
      .query('UPDATE "default" SET n = n + 1 WHERE n >= 0', [], { deadlineMs: 1500 })
      .changes()
      .then(
        ({ changed }) => changed,
        (error: { readonly outcome: string }) => error.outcome,
      );
  const results = await cluster.settle(Promise.all(Array.from({ length: 12 }, update)));
  expect(new Set(results)).toEqual(new Set([ROWS, 'not_applied']));
  const { rows } = await cluster.settle(db.query('SELECT SUM(n) AS n FROM "default"').page());
  expect(rows).toEqual([{ n: ROWS * results.filter((result) => result === ROWS).length }]);
});
