import type { Transaction } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { sleep } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { beforeAll, describe, expect, it } from 'vitest';

const cluster = new SimulatedCluster({ nodes: 1 });
let db: DirectClient;
const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
const ROW = { tax: 1, ytd: 10, name: 'a' };

beforeAll(async () => {
  db = cluster.startAll().connect(0);
  await within(db.keyspaces.create('t'));
  await within(db.cluster.split('t', 'm'));
});

type Call = string | ((tx: Transaction) => unknown);

/** Runs the calls in a transaction over two ranges. Another statement commits before the end of the first attempt. */
async function interleave(
  calls: readonly Call[],
  other: string,
): Promise<{ attempts: number; row: unknown }> {
  const rows = db.keyspace('t');
  await within(Promise.all([rows.set('a', ROW), rows.delete('b'), rows.set('c', 0)]));
  let attempts = 0;
  const perform = async (tx: Transaction): Promise<void> => {
    for (const call of calls) await (typeof call === 'string' ? tx.query(call) : call(tx));
    tx.in(rows).set('z', 0);
    if (++attempts === 1) await db.query(other);
  };
  await within(db.transaction(perform));
  return { attempts, row: (await within(rows.get('a')))?.value };
}

const ADD = "UPDATE t SET ytd = ytd + 1 WHERE _key = 'a'";
const ADD_100 = "UPDATE t SET ytd = ytd + 100 WHERE _key = 'a'";
const RENAME = "UPDATE t SET name = 'b' WHERE _key = 'a'";
const DELETE = "DELETE FROM t WHERE _key = 'a'";
const INSERT = "INSERT INTO t (_key, tax) VALUES ('b', 0)";
const UPSERT = "INSERT INTO t (_key, ytd) VALUES ('a', 1) ON CONFLICT DO UPDATE SET ytd = ytd + excluded.ytd";
const keys = (tx: Transaction) => tx.in(db.keyspace<unknown>('t'));

describe('a transaction', () => {
  it.each<[readonly Call[], string, unknown]>([
    [["SELECT tax FROM t WHERE _key = 'a'"], ADD_100, { ...ROW, ytd: 110 }],
    [["SELECT ytd > 0 AS paid FROM t WHERE _key = 'a' AND ytd >= 5"], ADD_100, { ...ROW, ytd: 110 }],
    [["SELECT * FROM t WHERE _key IN ('a', 'b') AND tax > 1"], INSERT, ROW],
    [[ADD, ADD], ADD_100, { ...ROW, ytd: 112 }],
    [[`${ADD} AND ytd >= 10`], ADD_100, { ...ROW, ytd: 111 }],
    [[ADD, "SELECT name FROM t WHERE _key = 'a'"], ADD_100, { ...ROW, ytd: 111 }],
    [[`${ADD} RETURNING ytd`], RENAME, { ...ROW, ytd: 11, name: 'b' }],
    [[ADD, "SELECT ytd FROM t WHERE _key = 'a'"], RENAME, { ...ROW, ytd: 11, name: 'b' }],
    [
      [
        "UPDATE t SET ytd = ytd + CASE _key WHEN 'b' THEN 1 WHEN 'a' THEN 2 END, tax = CASE _key WHEN 'b' THEN 3 ELSE 4 END WHERE _key IN ('a', 'b')",
      ],
      ADD_100,
      { ...ROW, tax: 4, ytd: 112 },
    ],
    [[UPSERT], ADD_100, { ...ROW, ytd: 111 }],
    [[DELETE], ADD_100, undefined],
    [[(tx) => keys(tx).update('a', { tax: 2 })], ADD_100, { ...ROW, tax: 2, ytd: 110 }],
    [
      [(tx) => keys(tx).increment('c')],
      "INSERT INTO t (_key, _value) VALUES ('c', 5) ON CONFLICT DO UPDATE SET _value = 5",
      ROW,
    ],
  ])('commits at once if its answers are unchanged: %j beside %s', async (calls, other, row) => {
    expect(await interleave(calls, other)).toEqual({ attempts: 1, row });
  });

  it.each<[readonly Call[], string]>([
    [["SELECT ytd FROM t WHERE _key = 'a'"], ADD_100],
    [["SELECT tax FROM t WHERE _key = 'a' AND ytd < 100"], ADD_100],
    [["SELECT tax FROM t WHERE _key = 'a' AND ytd > 100"], ADD_100],
    [["SELECT tax FROM t WHERE _key IN ('a', 'c') ORDER BY ytd LIMIT 1"], ADD_100],
    [["SELECT tax FROM t WHERE _key = 'a'"], DELETE],
    [["SELECT nothing FROM t WHERE _key = 'b'"], INSERT],
    [["SELECT * FROM t WHERE _key = 'a'"], RENAME],
    [["SELECT UPPER(name) AS name FROM t WHERE _key = 'a'"], ADD_100],
    [[ADD], DELETE],
    [[ADD, DELETE], ADD_100],
    [[`${ADD} AND ytd < 100`], ADD_100],
    [[`${ADD} AND ytd > 100`], ADD_100],
    [[`${ADD} RETURNING ytd`], ADD_100],
    [[`${DELETE} RETURNING name`], RENAME],
    [[`${UPSERT} WHERE ytd > 100`], ADD_100],
    [[`${INSERT} ON CONFLICT DO NOTHING`], INSERT],
    [[ADD, "SELECT ytd FROM t WHERE _key = 'a'"], ADD_100],
    [
      ["UPDATE t SET tax = ytd WHERE _key = 'a'", "SELECT name FROM t WHERE _key = 'a' AND tax = 10"],
      ADD_100,
    ],
    [[ADD, (tx) => keys(tx).get('a')], ADD_100],
    [[(tx) => keys(tx).update('a', { tax: 2 }), 'SELECT _key FROM t WHERE tax = 2 AND ytd = 10'], ADD_100],
    [[(tx) => keys(tx).update('a', { tax: 2 }, { returning: 'new' })], ADD_100],
    [["UPDATE t SET name = UPPER(name) WHERE _key = 'a'"], ADD_100],
  ])('runs again if an answer can have changed: %j beside %s', async (calls, other) => {
    expect((await interleave(calls, other)).attempts).toBe(2);
  });

  it('runs again if its keyspace has been replaced by one with the same answer', async () => {
    await within(db.keyspaces.create('replaced'));
    let attempts = 0;
    const perform = async (tx: Transaction): Promise<void> => {
      await tx.query("SELECT n FROM replaced WHERE _key = 'a'");
      keys(tx).set('z', 0);
      if (++attempts > 1) return;
      await db.keyspaces.delete('replaced');
      await db.keyspaces.create('replaced');
    };
    await within(db.transaction(perform));
    expect(attempts).toBe(2);
  });

  it('sees its own steps in the order of their calls, however many one key has', async () => {
    const seen: unknown[] = [];
    const calls = Array.from({ length: 12 }, (): readonly Call[] => [
      ADD,
      (tx) => keys(tx).update('a', { tax: seen.length }),
      async (tx) =>
        seen.push([await tx.query('SELECT SUM(ytd) AS n FROM t'), (await keys(tx).get('a'))?.value]),
    ]);
    const { row } = await interleave(calls.flat(), 'SELECT 1');
    expect(seen).toEqual(calls.map((_, i) => [[{ n: 11 + i }], { ...ROW, tax: i, ytd: 11 + i }]));
    expect(row).toEqual({ ...ROW, tax: 11, ytd: 22 });
  });

  it('gets the error of a step at its call, after the commit has failed to evaluate it', async () => {
    const errors: unknown[] = [];
    const add: Call = (tx) =>
      tx
        .query(ADD)
        .all()
        .catch((error: unknown) => errors.push(error));
    const { attempts } = await interleave([add], "UPDATE t SET ytd = 'none' WHERE _key = 'a'");
    expect({ attempts, errors }).toMatchObject({ attempts: 2, errors: [{ code: 'HF_QUERY_INVALID' }] });
    const increment: Call = (tx) =>
      keys(tx)
        .increment('a')
        .catch((error: unknown) => errors.push(error));
    await expect(interleave([increment], 'SELECT 1')).rejects.toMatchObject({ code: 'HF_VALUE_NOT_INTEGER' });
    expect(errors).toHaveLength(2);
  });

  it.each<[string, Call, string]>([
    ['an UPDATE', (tx) => keys(tx).set('a', ROW), ADD],
    ['an UPDATE without named keys', (tx) => keys(tx).set('a', ROW), 'UPDATE t SET ytd = 0 WHERE tax = 1'],
    ['an INSERT', (tx) => keys(tx).delete('a'), "INSERT INTO t (_key, n) VALUES ('a', 1)"],
    [
      'an INSERT with a query',
      (tx) => keys(tx).delete('a'),
      "INSERT INTO t (_key, n) SELECT 'a', 1 FROM t WHERE _key = 'c'",
    ],
  ])(
    'does not lose the test of a patch when %s replaces the steps of its key',
    async (_, write, statement) => {
      const test: Call = (tx) => keys(tx).patch('a', [{ op: 'test', path: '/name', value: 'a' }]);
      await expect(interleave([test, write, statement], RENAME)).rejects.toMatchObject({
        code: 'HF_PATCH_TEST_FAILED',
      });
    },
  );

  it('keeps the time to live of an increment that a put and an UPDATE follow', async () => {
    const create: Call = (tx) => keys(tx).increment('b', 1, { ttlMs: 60_000 });
    const put: Call = (tx) => keys(tx).set('b', ROW, { keepTtl: true });
    await interleave([create, put, "UPDATE t SET ytd = 0 WHERE _key = 'b'"], 'SELECT 1');
    expect(
      await within(db.query("SELECT _expires_at IS NOT NULL AS expires FROM t WHERE _key = 'b'").all()),
    ).toEqual([{ expires: true }]);
  });

  it('runs again if a row that it has read has expired', async () => {
    await within(db.keyspace('t').set('brief', ROW, { ttlMs: 5000 }));
    const seen: unknown[] = [];
    const perform = async (tx: Transaction): Promise<void> => {
      seen.push(await tx.query("SELECT tax FROM t WHERE _key = 'brief'"));
      keys(tx).set('z', 0);
      if (seen.length === 1) await sleep(cluster.clock, 6000);
    };
    await within(db.transaction(perform));
    expect(seen).toEqual([[{ tax: 1 }], []]);
  });

  it('sees its own writes among many, whether its keys are parameters or not', async () => {
    const names = Array.from({ length: 40 }, (_, i) => `n${i}`);
    const perform = async (tx: Transaction): Promise<unknown> => {
      for (const name of names) await tx.query('INSERT INTO t (_key, n) VALUES ($1, 1)', [name]);
      for (const name of names) await tx.query('UPDATE t SET n = n + 1 WHERE _key = $1', [name]);
      await tx.query("UPDATE t SET n = n + 1 WHERE _key = 'n' || $1", ['7']);
      return tx.query("SELECT SUM(n) AS n FROM t WHERE _key LIKE 'n%'");
    };
    expect(await within(db.transaction(perform))).toEqual([{ n: 81 }]);
  });
});

it.each([
  ['write skew', 'UPDATE t SET busy = TRUE WHERE _key = $1', { busy: false }],
  ['a phantom', 'INSERT INTO t (_key, busy) VALUES ($1, TRUE)', undefined],
])('prevents %s between statements that name their keys', async (_, change, initial) => {
  const [rows, names] = [db.keyspace('t'), ['left', 'right']];
  for (const name of names) await within<unknown>(initial ? rows.set(name, initial) : rows.delete(name));
  const busy = 'SELECT _key FROM t WHERE _key IN $1 AND busy';
  const reads = names.map(() => Promise.withResolvers<void>());
  const claim = (name: string, i: number): Promise<void> =>
    db.transaction(async (tx) => {
      const { length } = await tx.query(busy, [names]);
      reads[i].resolve();
      await reads[1 - i].promise;
      if (length === 0) await tx.query(change, [name]);
    });
  await within(Promise.all(names.map(claim)));
  expect(await within(db.query(busy, [names]).all())).toHaveLength(1);
});

it('lets 64 transactions add to one row without a conflict', async () => {
  await within(db.keyspace('t').set('a', ROW));
  let attempts = 0;
  const add = (tx: Transaction): Promise<unknown> => {
    attempts++;
    return tx.query(ADD).all();
  };
  await within(Promise.all(Array.from({ length: 64 }, () => db.transaction(add))));
  expect({ attempts, row: (await within(db.keyspace('t').get('a')))?.value }).toEqual({
    attempts: 64,
    row: { ...ROW, ytd: 74 },
  });
});
