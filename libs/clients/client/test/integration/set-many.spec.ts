import type { BatchWriteError } from '@holdfast/client';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

function start() {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const db = cluster.connect(0);
  return {
    db,
    keys: db.keyspace('default'),
    run: <T>(work: PromiseLike<T>) => cluster.settle(Promise.resolve(work), 60_000),
  };
}

const rows = (count: number) => Array.from({ length: count }, (_, n) => [`k${n}`, { n }] as const);

it('writes 1,000 rows of several ranges in a few transactions, and the last value of a repeated key', async () => {
  const { db, keys, run } = start();
  await run(db.cluster.split('default', 'k5'));
  const written = await run(keys.setMany([['k7', { n: -1 }], ...rows(1000), ['k999', { n: -2 }]]));
  expect(new Set(written.map(({ revision }) => revision)).size).toBeLessThan(10);
  const read = await run(keys.getMany(['k7', 'k999']));
  expect(read).toMatchObject([
    { value: { n: 7 }, revision: written[8].revision },
    { value: { n: -2 }, revision: written[1001].revision },
  ]);
  expect(await run(keys.count())).toBe(1000);
});

it('gives each row its own outcome if one of them is refused', async () => {
  const { db, keys, run } = start();
  await run(db.schemas.set('default', { properties: { n: { not: { const: 50 } } } }));
  const error: BatchWriteError = await run(keys.setMany(rows(600)).catch((thrown) => thrown));
  expect(error.results.flatMap((result, i) => ('code' in result ? [i, result.code] : []))).toEqual([
    50,
    'HF_SCHEMA_VIOLATION',
  ]);
  expect(await run(keys.count())).toBe(599);
});

it('fills a leaderless keyspace, which has no transactions', async () => {
  const { db, run } = start();
  await run(db.keyspaces.create('loose', { replication: { mode: 'leaderless', factor: 1 } }));
  expect(await run(db.keyspace('loose').setMany(rows(600)))).toHaveLength(600);
  expect(await run(db.keyspace('loose').get('k599'))).toMatchObject({ value: { n: 599 } });
});
