import type { StatementError } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { SimulatedCluster } from '@holdfast/sim';
import { beforeAll, describe, expect, it } from 'vitest';

const cluster = new SimulatedCluster({ nodes: 1 });
let db: DirectClient;
const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
const query = (text: string, parameters: readonly unknown[] = []) => within(db.query(text, parameters));
let keyspaces = 0;

beforeAll(() => {
  db = cluster.startAll().connect(0);
});

/** A keyspace of three ranges without a schema. Further rows make the planner choose its indexes. */
async function create(rows: Readonly<Record<string, unknown>>, index?: string): Promise<string> {
  const name = `k${keyspaces++}`;
  await within(db.keyspaces.create(name));
  for (const key of ['b', 'c']) await within(db.cluster.split(name, key));
  const padding = index === undefined ? [] : Array.from({ length: 300 }, (_, i) => ['abc'[i % 3] + i, {}]);
  await within(db.keyspace(name).setMany([...Object.entries(rows), ...padding]));
  if (index !== undefined) await query(`CREATE INDEX i ON ${name} (${index})`);
  return name;
}

async function expectInvalid(work: Promise<unknown>, ...parts: readonly string[]): Promise<void> {
  const error = await work.then(
    (result) => expect.unreachable(JSON.stringify(result)),
    (thrown: StatementError) => thrown,
  );
  expect(error).toMatchObject({ code: 'HF_QUERY_INVALID' });
  const text = `${error.message} ${JSON.stringify(error.changes?.failures[0].key)}`;
  for (const part of parts) expect(text).toContain(part);
  expect(error.message).not.toContain('secret');
}

async function expectIndex(text: string): Promise<void> {
  expect(JSON.stringify(await within(db.query(`EXPLAIN ${text}`).plan()))).toContain('index');
}

it.each([undefined, 'id'])(
  'the keys of a subquery are compared like _key, with the index %s',
  async (index) => {
    const customers = await create({ 1: {}, 2: {} });
    const keys = `(SELECT _key FROM ${customers})`;
    const orders = await create({ a: { id: '1' }, b: { id: 2 }, c: { id: 'c' }, d: { id: null } }, index);
    const select = (where: string) => `SELECT o._key FROM ${orders} o WHERE ${where}`;
    for (const test of [
      `IN ${keys}`,
      `NOT IN ${keys}`,
      `= ANY ${keys}`,
      `= ${keys.replace(')', ' LIMIT 1)')}`,
    ])
      await expectInvalid(query(select(`id ${test}`)), 'row "b"', 'CAST(id AS TEXT)');
    const joined = `SELECT 1 FROM ${customers} c JOIN ${orders} o ON o._key = COALESCE(c.x, 'b') WHERE o.id IN ${keys}`;
    await expectInvalid(query(joined), 'row "b"');
    expect(await query(select(`CAST(id AS TEXT) IN ${keys}`))).toEqual([{ _key: 'a' }, { _key: 'b' }]);
    expect(await query(select(`id NOT IN ${keys} AND _key <> 'b'`))).toEqual([{ _key: 'c' }]);
    if (index !== undefined) await expectIndex(select(`id IN ${keys}`));
  },
);

it.each(['TRUE', "_key = 'a'"])(
  'names the repair for a sum with an undeclared duration, WHERE %s',
  async (where) => {
    const t = await create({ a: { took: 'PT10H' } });
    const update = (value: string) => query(`UPDATE ${t} SET took = ${value} WHERE ${where} RETURNING took`);
    await expectInvalid(update("took + INTERVAL '1 hour'"), 'write DURATION(field::interval + …)');
    expect(await update("DURATION(took::interval + INTERVAL '1 hour')")).toEqual([{ took: 'PT11H' }]);
  },
);

describe('a sum', () => {
  let t: string;
  beforeAll(async () => {
    t = await create({
      a: { n: 10, list: [1] },
      b: { n: '20.00', list: [2, 'secret'] },
      c: { n: 30 },
      d: { n: null },
    });
  });

  it.each(['SUM(n)', 'AVG(n)', 'SUM(DISTINCT n)', 'SUM(n * 2)', 'SUM(COALESCE(-ROUND(n), 0))'])(
    'fails for text: %s',
    (sum) => expectInvalid(query(`SELECT ${sum} FROM ${t}`), 'row "b"', 'CAST(n AS NUMERIC)'),
  );

  it.each([
    ['SUM(CAST(n AS NUMERIC)) AS x FROM $', 60],
    ["SUM(n) AS x FROM $ WHERE TYPE(n) = 'number'", 40],
    ["SUM(CASE WHEN TYPE(n) = 'number' THEN n END) AS x FROM $", 40],
    ["COUNT(*) AS x FROM $ WHERE ARRAY_SUM(list) > 0 AND TYPE(n) = 'number'", 1],
  ])('skips nulls and what the statement excludes: %s', async (text, x) => {
    expect(await query(`SELECT ${text.replace('$', t)}`)).toEqual([{ x }]);
  });

  it.each([
    'SELECT ARRAY_SUM(list) FROM $',
    "SELECT ARRAY_SUM(list) FROM $ WHERE _key = 'b'",
    'SELECT _key FROM $ WHERE ARRAY_SUM(list) > 1',
    'UPDATE $ SET total = COALESCE(ARRAY_SUM(list), 0) WHERE TRUE',
    "UPDATE $ SET total = 1 WHERE _key = 'b' RETURNING ARRAY_SUM(list)",
  ])('fails for an element: %s', (text) =>
    expectInvalid(query(text.replace('$', t)), '"b"', 'an element of list is a string'),
  );

  it('names the row of a join, of a subquery and of UNNEST', async () => {
    await expectInvalid(
      query(`SELECT SUM(y.n) FROM ${t} x JOIN ${t} y ON y._key = x._key`),
      'row "b"',
      'CAST(y.n AS NUMERIC)',
    );
    await expectInvalid(query(`SELECT (SELECT SUM(n) FROM ${t}) AS x`), 'row "b"');
    await expectInvalid(query(`SELECT SUM(e) FROM ${t}, UNNEST(list) AS e`), 'row "b"', 'CAST(e AS NUMERIC)');
    await expectInvalid(query(`SELECT SUM(e.n) FROM ${t}, UNNEST([_value]) AS e`), 'CAST(e.n AS NUMERIC)');
  });
});

describe('a comparison with a key', () => {
  let customers: string;
  let orders: string;
  beforeAll(async () => {
    customers = await create({ 1: { name: 'Ada' }, 2: { name: 'Bob' } });
    orders = await create({ a: { customer_id: '1' }, b: { customer_id: 2 } }, 'customer_id');
  });
  const fill = (text: string): string => text.replace('customers', customers).replace('orders', orders);

  it.each([
    'orders o JOIN customers c ON c._key = o.customer_id',
    'orders o LEFT JOIN customers c ON o.customer_id = c._key',
    'customers c JOIN orders o ON c._key = o.customer_id',
    'customers c LEFT JOIN orders o ON c._key = o.customer_id',
    'orders o JOIN customers c ON c._key = CAST(o.customer_id AS TEXT) WHERE c._key <> o.customer_id',
  ])('fails for a number: %s', (from) =>
    expectInvalid(
      query(fill(`SELECT c.name FROM ${from}`)),
      `the keyspace "${orders}": in the row "b"`,
      'CAST(o.customer_id AS TEXT)',
    ),
  );

  it.each([
    ['orders o JOIN customers c ON c._key = CAST(o.customer_id AS TEXT)', ['Ada', 'Bob']],
    ['customers c JOIN orders o ON o.customer_id = CAST(c._key AS NUMERIC)', ['Bob']],
    ["orders o JOIN customers c ON c._key = o.customer_id WHERE TYPE(o.customer_id) = 'string'", ['Ada']],
    ["customers c JOIN orders o ON c._key = o.customer_id WHERE TYPE(o.customer_id) = 'string'", ['Ada']],
  ])('takes a cast or a guard: %s', async (from, names) => {
    expect(await query(fill(`SELECT c.name FROM ${from}`))).toEqual(names.map((name) => ({ name })));
  });

  it('fails without an index too', async () => {
    const plain = await create({ b: { customer_id: 2 } });
    const on = 'ON c._key = o.customer_id';
    await expectInvalid(query(`SELECT c.name FROM ${plain} o JOIN ${customers} c ${on}`), 'row "b"');
    await expectInvalid(
      query(`SELECT c.name FROM ${customers} c JOIN ${plain} o ${on}`),
      'needs a ready index',
    );
  });

  it('fails within one row', () =>
    expectInvalid(
      query(`SELECT * FROM ${orders} WHERE _key = customer_id`),
      'row "b"',
      'CAST(customer_id AS TEXT)',
    ));
});

describe.each([undefined, 'due::timestamptz', 'TIME_MS(due)'])(
  'a comparison with a time, with the index %s',
  (index) => {
    let t: string;
    beforeAll(async () => {
      t = await create(
        { a: { due: '2020-01-01', n: 1 }, b: { due: 'secret', n: 2 }, c: { due: null } },
        index,
      );
    });

    it.each([
      'due < NOW()',
      "due = TIMESTAMPTZ '2020-01-01'",
      "due IN (TIMESTAMPTZ '2020-01-01', TIMESTAMPTZ '2020-01-02')",
      "due < NOW() AND NOT due < TIMESTAMPTZ '2010-01-01'",
      "due < TIMESTAMPTZ '2010-01-01' OR due > NOW()",
    ])('fails for another value: %s', async (where) => {
      if (index === 'due::timestamptz') await expectIndex(`SELECT _key FROM ${t} WHERE ${where}`);
      for (const verb of ['SELECT _key', 'SELECT COUNT(*)', 'DELETE'])
        await expectInvalid(query(`${verb} FROM ${t} WHERE ${where}`), '"b"', 'due::timestamptz IS NULL');
    });

    it('fails outside of a filter', () =>
      expectInvalid(query(`SELECT due < NOW() AS late FROM ${t}`), 'row "b"'));

    it.each([
      ['due::timestamptz IS NULL AND due IS NOT NULL', ['b']],
      ['due::timestamptz < NOW()', ['a']],
      ['due < NOW() AND due::timestamptz IS NOT NULL', ['a']],
      ['due < NOW() AND n = 1', ['a']],
      ['due < NOW() AND absent = 1', []],
      ['due < NOW() OR n = 2', ['a', 'b']],
    ])('does not fail where that value does not matter: %s', async (where, keys) => {
      expect(await query(`SELECT _key FROM ${t} WHERE ${where}`)).toEqual(keys.map((_key) => ({ _key })));
    });
  },
);

it('fails for a value that is no time on either side of a join', async () => {
  const t = await create({ a: { due: '2020-01-01' }, b: { due: 'secret' } }, 'due::timestamptz');
  for (const on of ["x._key = 'a' AND y.due = x.due::timestamptz", 'y.due::timestamptz = x.due'])
    await expectInvalid(
      query(`SELECT y.n FROM ${t} x JOIN ${t} y ON ${on}`),
      'row "b"',
      '.due::timestamptz IS NULL',
    );
});

describe.each([undefined, 'due', 'slots'])(
  'a row that is older than its schema, with the index %s',
  (index) => {
    let t: string;
    beforeAll(async () => {
      t = await create({
        a: { due: '2020-01-01T00:00:00Z', slots: ['2020-01-01T00:00:00Z'], ref: '1', n: 1 },
        b: { due: 'secret', slots: ['secret'], ref: 2, n: 'secret' },
      });
      const time = { type: 'string', format: 'date-time' };
      const slots = { type: 'array', items: time };
      const properties = { due: time, slots, ref: { type: 'string' }, n: { type: 'integer' } };
      await within(db.schemas.set(t, { type: 'object', properties }));
      if (index === undefined) return;
      await within(db.keyspace(t).setMany(Array.from({ length: 300 }, (_, i) => ['abc'[i % 3] + i, {}])));
      await query(`CREATE INDEX i ON ${t} (${index})`);
    });

    it.each([
      'due < NOW()',
      "due = '2020-01-01'",
      "due NOT IN ('2020-01-01', '2020-01-02')",
      "'2021-01-01' IN slots",
      'ANY s IN slots SATISFIES s > NOW() END',
      '_key = ref',
    ])('fails like an undeclared value: %s', async (where) => {
      if (index === 'due' && where === 'due < NOW()')
        await expectIndex(`SELECT _key FROM ${t} WHERE ${where}`);
      for (const verb of ['SELECT _key', 'SELECT COUNT(*)', 'DELETE'])
        await expectInvalid(query(`${verb} FROM ${t} WHERE ${where}`), '"b"');
      await expectInvalid(query(`DELETE FROM ${t} WHERE _key = 'b' AND ${where}`), '"b"');
    });

    it('fails in a sum, a change and a join', async () => {
      await expectInvalid(query(`SELECT SUM(n) FROM ${t}`), '"b"');
      await expectInvalid(query(`DELETE FROM ${t} WHERE n <> 1`), '"b"');
      for (const on of ['y._key = x.ref', ...(index === 'due' ? ["x._key = 'a' AND y.due = x.due"] : [])])
        await expectInvalid(query(`SELECT y.n FROM ${t} x JOIN ${t} y ON ${on}`), '"b"');
    });

    it.each([
      'SELECT _key FROM $ WHERE due IS NOT NULL ORDER BY due',
      'SELECT MIN(due) FROM $',
      'DELETE FROM $ WHERE due IS NOT NULL ORDER BY due LIMIT 1',
      "DELETE FROM $ WHERE _key IN ('a', 'b') ORDER BY due LIMIT 1",
      'SELECT y.n FROM $ x JOIN $ y ON y._key = x._key WHERE x.due IS NOT NULL ORDER BY y.due',
    ])('is not sorted among times: %s', (text) => expectInvalid(query(text.replaceAll('$', t)), '"b"'));

    it('is sorted without a row that the condition excludes', async () => {
      for (const where of ['due::timestamptz IS NOT NULL', 'n = 1'])
        expect(await query(`SELECT _key FROM ${t} WHERE ${where} ORDER BY due LIMIT 5`)).toEqual([
          { _key: 'a' },
        ]);
    });

    it('fails as the value of a subquery, and names its keyspace beside one', async () => {
      const select = `SELECT _key FROM ${t} WHERE`;
      await expectInvalid(
        query(`${select} _key = 'a' AND due < (SELECT due FROM ${t} WHERE _key = 'b')`),
        'no time',
      );
      const other = await create({ a: { due: '2020-01-01' } });
      await expectInvalid(
        query(`${select} due IN (SELECT due FROM ${other})`),
        `the keyspace "${t}": in the row "b"`,
      );
    });

    it('is skipped by a cast, and found by the advice of the error', async () => {
      expect(await query(`SELECT _key FROM ${t} WHERE due::timestamptz < NOW()`)).toEqual([{ _key: 'a' }]);
      const advised = `SELECT _key FROM ${t} WHERE due::timestamptz IS NULL AND due IS NOT NULL`;
      expect(await query(advised)).toEqual([{ _key: 'b' }]);
    });
  },
);

describe('a number in a field that has become a time', () => {
  let t: string;
  beforeAll(async () => {
    t = await create({ a: { due: '2020-01-01T00:00:00Z' }, b: { due: 1_900_000_000, e: 'x' } });
    const properties = { due: { type: 'string', format: 'date-time' }, e: { type: 'string' } };
    await within(db.schemas.set(t, { type: 'object', properties }));
  });

  it.each([
    "DATE_TRUNC('day', due) < '2021-01-01'",
    'EXTRACT(YEAR FROM due) < 2021',
    "due AT TIME ZONE 'UTC' < '2021-01-01'",
  ])('is not taken for milliseconds: %s', async (where) => {
    for (const keys of ['TRUE', "_key = 'b'"])
      await expectInvalid(query(`DELETE FROM ${t} WHERE ${keys} AND ${where}`), '"b"');
  });

  it.each(['due::date', 'due::timestamptz::date'])('is skipped by %s', async (cast) => {
    expect(await query(`SELECT _key FROM ${t} WHERE ${cast} < '2021-01-01'`)).toEqual([{ _key: 'a' }]);
  });

  it('is in no partial index on that field', async () => {
    await query(`CREATE UNIQUE INDEX i ON ${t} (e) WHERE due > '2026-01-01'`);
    const insert = (key: string) =>
      query(
        `INSERT INTO ${t} (_key, due, e) VALUES ($1, '2028-05-01T00:00:00Z', 'x') ON CONFLICT DO NOTHING RETURNING _key`,
        [key],
      );
    expect([await insert('n'), await insert('o')]).toEqual([[{ _key: 'n' }], []]);
  });
});

describe('a change', () => {
  const ROWS = { a: { n: 1 }, b: { n: 'secret', tags: [1], items: [{ sku: 'x' }] }, c: { n: 2 } };
  let t: string;
  beforeAll(async () => {
    t = await create(ROWS);
  });
  const read = () => within(db.keyspace(t).getMany(['a', 'b', 'c']));

  it.each([
    ['n <> 1', 'CAST(n AS NUMERIC)'],
    ['1 <> n', 'CAST(n AS NUMERIC)'],
    ['n NOT IN (1, 5)', 'CAST(n AS NUMERIC)'],
    ['NOT (n = 1)', 'CAST(n AS NUMERIC)'],
    ['NOT COALESCE(n = 1, FALSE)', 'CAST(n AS NUMERIC)'],
    ['CASE WHEN n = 1 THEN FALSE ELSE TRUE END', 'CAST(n AS NUMERIC)'],
    ["'1' NOT IN tags", 'an element of tags is a number'],
    ["'1' <> ALL(tags)", 'is a number'],
    ["NOT ARRAY_OVERLAP(tags, ['1'])", 'an element of tags is a number'],
    ["ARRAY_OVERLAP(['1'], tags) = FALSE", 'an element of tags is a number'],
    ["tags <> ['1']", 'a value in it has another type'],
    ["items NOT IN ([], [{sku: 1}], [{sku: 'y'}])", 'a value in it has another type'],
    ['items.sku IS NULL', 'items[*].sku'],
    ["COALESCE(items.sku, '') = ''", 'items[*].sku'],
  ])('fails, and changes nothing, with %s', async (where, advice) => {
    const before = await read();
    const statements = [
      `DELETE FROM ${t} WHERE ${where}`,
      `UPDATE ${t} SET m = 1 WHERE _key = 'b' AND ${where}`,
      `INSERT INTO ${t} (_key, m) VALUES ('b', 1) ON CONFLICT DO UPDATE SET m = 1 WHERE ${where}`,
    ];
    for (const text of statements) {
      await expectInvalid(query(text), '"b"', advice);
      await expectInvalid(within(db.transaction((tx) => tx.query(text))), '"b"', advice);
    }
    const rows = db.keyspace(t);
    await expectInvalid(within(rows.delete('b', { where })), '"b"', advice);
    await expectInvalid(within(rows.set('b', {}, { where })), '"b"', advice);
    expect(await read()).toEqual(before);
  });

  it.each([
    ['n', 'n <> 1'],
    ['n', 'n NOT IN (1, 2)'],
    ['n, items.sku', "items.sku IS NULL AND n >= ''"],
  ])('fails with an index on %s too: %s', async (index, where) => {
    const text = `DELETE FROM ${await create(ROWS, index)} WHERE ${where}`;
    await expectIndex(text);
    await expectInvalid(query(text), '"b"');
  });

  it('reads no field for an empty list', () =>
    expectInvalid(query(`DELETE FROM ${t} WHERE n <> 1 AND tags NOT IN $1`, [[]]), 'CAST(n AS NUMERIC)'));

  it.each(['SET m = COALESCE(items.sku, 0)', 'REMOVE items.sku'])('fails for %s', (clause) =>
    expectInvalid(query(`UPDATE ${t} ${clause} WHERE _key = 'b'`), '"b"', 'items is an array'),
  );

  it.each([
    ['n = 1', ['a']],
    ["items.sku = 'x' OR n = 1", ['a']],
    ["TYPE(n) = 'number' AND n <> 1", ['c']],
    ["n <> 1 AND TYPE(n) = 'number'", ['c']],
    ["n <> 1 OR TYPE(n) = 'string'", ['b', 'c']],
    ["CAST(n AS TEXT) <> '1'", ['b', 'c']],
    ["items.sku IS NULL AND TYPE(items) <> 'array'", ['a', 'c']],
  ])('changes the rows of %s', async (where, keys) => {
    const deleted = await query(`DELETE FROM ${await create(ROWS)} WHERE ${where} RETURNING _key`);
    expect(deleted).toEqual(keys.map((_key) => ({ _key })));
  });

  it('leaves the filter of a SELECT as it is', async () => {
    expect(await query(`SELECT _key FROM ${t} WHERE n <> 1`)).toEqual([{ _key: 'b' }, { _key: 'c' }]);
  });

  it('is repeated with its result, although its own rows would fail it now', async () => {
    const text = `UPDATE ${await create({ a: { n: 2 }, c: { n: 3 } })} SET n = 'done' WHERE n <> 1`;
    for (const _ of [1, 2])
      expect(await within(db.query(text, [], { idempotencyKey: 'once' }).changes())).toMatchObject({
        changed: 2,
      });
  });

  it('notices at the commit that a value has got another type', async () => {
    const name = await create({ a: { n: 2 } });
    const work = db.transaction(async (tx) => {
      await tx.query(`DELETE FROM ${name} WHERE _key = 'a' AND n <> 1`);
      await db.keyspace(name).set('a', { n: '1' });
    });
    await expectInvalid(within(work), 'CAST(n AS NUMERIC)');
  });

  it('changes none of many rows before that one', async () => {
    const rows = Array.from({ length: 700 }, (_, i) => [`a${1000 + i}`, { n: i === 650 ? '1' : 2 }]);
    const name = await create(Object.fromEntries(rows));
    await expectInvalid(query(`DELETE FROM ${name} WHERE n <> 1`), 'a1650');
    expect(await query(`SELECT COUNT(*) AS n FROM ${name}`)).toEqual([{ n: 700 }]);
  });
});

describe('a comparison with a duration', () => {
  let t: string;
  beforeAll(async () => {
    t = await create({ a: { took: 'PT9M' }, b: { took: 'secret' }, c: { took: 'PT10H' }, d: { took: null } });
  });

  it.each([
    "took > INTERVAL '1 hour'",
    "INTERVAL '1 hour' < took",
    "took NOT IN (INTERVAL '1 hour', INTERVAL '2 hours')",
    "took BETWEEN INTERVAL '1 hour' AND INTERVAL '1 day'",
  ])('fails for another value: %s', async (where) => {
    const parts = ['"b"', 'took::interval IS NULL'];
    for (const text of [
      `SELECT _key FROM ${t} WHERE ${where}`,
      `SELECT ${where} AS x FROM ${t}`,
      `DELETE FROM ${t} WHERE ${where}`,
      `DELETE FROM ${t} WHERE _key = 'b' AND ${where}`,
    ])
      await expectInvalid(query(text), ...parts);
    await expectInvalid(within(db.keyspace(t).delete('b', { where })), ...parts);
  });

  it.each([
    ["took::interval > INTERVAL '1 hour'", ['c']],
    ["took > INTERVAL '1 hour' AND took::interval IS NOT NULL", ['c']],
    ['took::interval IS NULL AND took IS NOT NULL', ['b']],
  ])('does not fail where that value does not matter: %s', async (where, keys) => {
    expect(await query(`SELECT _key FROM ${t} WHERE ${where}`)).toEqual(keys.map((_key) => ({ _key })));
  });
});
