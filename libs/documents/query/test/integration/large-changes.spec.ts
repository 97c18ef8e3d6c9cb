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
