import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

const CALLERS = 32;
const ROWS = 5;

it('finishes the large changes of more callers than slow nodes can serve within a deadline', async () => {
  const latency = { minMs: 150, meanMs: 1, spikes: 0, bandwidth: 100_000 };
  const cluster = new SimulatedCluster({ nodes: 1, latency }).startAll();
  const db = cluster.connect(0);
  await cluster.pass(3000);
  const keys = Array.from({ length: CALLERS * ROWS }, (_, i) => `${i % CALLERS}/${i}`);
  await cluster.settle(db.keyspace('default').setMany(keys.map((key) => [key, { n: 0 }] as const)));
  const update = (_: unknown, caller: number): Promise<unknown> =>
    db
      .query(`UPDATE "default" SET n = n + 1 WHERE _key LIKE '${caller}/%'`, [], {
        pageSize: 2,
        atomic: false,
      })
      .changes();
  const results = await cluster.settle(Promise.all(Array.from({ length: CALLERS }, update)));
  expect(results).toMatchObject(results.map(() => ({ changed: ROWS, failed: 0, atomic: false })));
  const counts =
    'SELECT MIN(n) AS least, MAX(n) AS most, COUNT(DISTINCT _revision) AS commits FROM "default"';
  expect(await cluster.settle(db.query(counts).all())).toEqual([{ least: 1, most: 1, commits: 3 * CALLERS }]);
});

it('reads the next batch while one commits', async () => {
  const latency = { minMs: 50, meanMs: 1, spikes: 0, bandwidth: 100_000 };
  const cluster = new SimulatedCluster({ nodes: 1, latency }).startAll();
  const db = cluster.connect(0);
  await cluster.pass(3000);
  const rows = Array.from({ length: 40 }, (_, i) => [`k${i}`, { n: 0 }] as const);
  await cluster.settle(db.keyspace('default').setMany(rows));
  const measure = async (): Promise<number> => {
    const startMs = cluster.clock.nowMs();
    const options = { pageSize: 2, atomic: false } as const;
    await cluster.settle(db.query('UPDATE "default" SET n = n + 1 WHERE TRUE', [], options).changes());
    return cluster.clock.nowMs() - startMs;
  };
  const aheadMs = await measure();
  const page = db.statements.page.bind(db.statements);
  db.statements.page = (request) => page({ ...request, readsAhead: false });
  expect(aheadMs / (await measure())).toBeLessThan(0.75);
});

it.each([
  ['changed', { n: 0 }, { n: 10 }, [11]],
  ['repaired', { n: 'text' }, { n: 10 }, [11]],
  ['deleted', { n: 0 }, undefined, []],
])(
  'uses the latest value of a row that is %s after it was read ahead',
  async (_, before, after, expected) => {
    const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
    const db = cluster.connect(0);
    const table = db.keyspace('default');
    await cluster.pass(3000);
    await cluster.settle(table.setMany(Object.entries({ a: { n: 0 }, b: { n: 0 }, c: before })));
    const page = db.statements.page.bind(db.statements);
    let [pages, revision] = [0, 0];
    db.statements.page = async (request) => {
      if (++pages === 3)
        ({ revision } = await (after === undefined ? table.delete('c') : table.set('c', after)));
      return page(request);
    };
    const options = { pageSize: 1, atomic: false } as const;
    const change = db.query('UPDATE "default" SET n = n + 1 WHERE TRUE', [], options).changes();
    const result = await cluster.settle(change);
    expect(revision).toBeGreaterThan(0);
    expect(result.revision).toBeGreaterThanOrEqual(revision);
    const stored = await cluster.settle(db.query('SELECT n FROM "default" ORDER BY _key').all());
    expect(stored).toEqual([1, 1, ...expected].map((n) => ({ n })));
  },
);

it('sees the rows that were written before a failed change is continued', async () => {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const db = cluster.connect(0);
  const table = db.keyspace('default');
  await cluster.pass(3000);
  await cluster.settle(table.setMany(Object.entries({ a: { n: 0 }, b: { n: 'text' }, d: { n: 0 } })));
  const update = (cursor?: string) =>
    db.query('UPDATE "default" SET n = n + 1 WHERE TRUE', [], { pageSize: 1, atomic: false, cursor }).all();
  const { cursor } = await cluster.settle(update().catch((error) => error));
  await cluster.settle(table.setMany(Object.entries({ b: { n: 0 }, c: { n: 0 } })));
  await cluster.settle(update(cursor));
  expect(await cluster.settle(db.query('SELECT SUM(n) AS n FROM "default"').all())).toEqual([{ n: 4 }]);
});

it('says how far a change had come when its keyspace was replaced', async () => {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const db = cluster.connect(0);
  await cluster.pass(3000);
  await cluster.settle(db.keyspaces.create('t'));
  await cluster.settle(db.keyspace('t').setMany(['a', 'b', 'c'].map((key) => [key, { n: 0 }] as const)));
  const page = db.statements.page.bind(db.statements);
  db.statements.page = async (request) => {
    if (request.cursor === undefined) return page(request);
    await db.keyspaces.delete('t');
    await db.keyspaces.create('t');
    return page(request);
  };
  const change = db.query('UPDATE t SET n = 1 WHERE TRUE', [], { pageSize: 2, atomic: false }).changes();
  await expect(cluster.settle(change)).rejects.toThrow(
    /2 rows were changed up to the key "b".*the keyspace "t" has been replaced/,
  );
});

it('names the one limit or clause that stands in the way of a change', async () => {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const db = cluster.connect(0);
  await cluster.pass(3000);
  await cluster.settle(db.keyspaces.create('t'));
  await cluster.settle(db.indexes.create('t', 'tags', ['tags'], { unique: true }));
  const rows = Array.from(
    { length: 211 },
    (_, i) => [String(i), { next: Array.from({ length: 100 }, (_, j) => 100 * i + j) }] as const,
  );
  await cluster.settle(db.keyspace('t').setMany(rows));
  const run = (text: string, options = {}) => cluster.settle(db.query(text, [], options).changes());
  await expect(run('UPDATE t SET tags = next WHERE TRUE')).rejects.toThrow(
    'but it adds 21100 values to unique and global indexes, and the limit is 21000: set atomic to false',
  );
  for (const [clause, text] of [
    ['LIMIT', 'DELETE FROM t WHERE TRUE LIMIT 1'],
    ['RETURNING', 'DELETE FROM t WHERE TRUE RETURNING _key'],
    ['INSERT', "INSERT INTO t (_key) VALUES ('a')"],
  ])
    await expect(run(text, { atomic: false })).rejects.toThrow(
      `a statement with ${clause} is one transaction`,
    );
});
