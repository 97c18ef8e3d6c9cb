import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { HoldfastError } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '../../testing/memory-cluster.ts';
import { makeRow } from '../../testing/run-query.ts';
import type { GrantedRows } from './statement.ts';

const indexOn = (...fields: string[]) => fields.map((field) => ({ path: [field], descending: false }));
const keyOf = (i: number): string => `k${String(i).padStart(5, '0')}`;
const numbered = (length: number, document: (i: number) => object) =>
  Array.from({ length }, (_, i) => makeRow(keyOf(i), document(i)));

function shop(): MemoryCluster {
  const cluster = new MemoryCluster();
  const rows = (documents: Record<string, unknown>) =>
    Object.entries(documents).map(([key, value]) => makeRow(key, value));
  cluster.keyspaces.set('orders', {
    rows: rows({
      o1: { customer: 'ada', total: 14, items: [{ sku: 'pen' }, { sku: 'ink' }] },
      o2: { customer: 'bob', total: 6, items: [{ sku: 'gone' }] },
      o3: { customer: '7', total: 20 },
    }),
  });
  cluster.keyspaces.set('customers', {
    rows: rows({ ada: { 'first name': 'Ada', _key: 1 }, bob: '{"n": 1.50}', cyd: {} }),
  });
  cluster.keyspaces.set('products', { rows: rows({ pen: { price: 2 }, ink: { price: 6 } }) });
  return cluster;
}

const rowsOf = async (text: string): Promise<string> => (await shop().page(text)).rows.join(' ');

describe('SELECT without FROM', () => {
  it.each([
    ['SELECT 1 + 2 AS n, NOW() now', '{"n":3,"now":"2026-12-18T00:00:00.000Z"}'],
    ['SELECT COUNT(*), SUM(4)', '{"count":1,"sum":4}'],
    ['SELECT COUNT(*) n WHERE 1 > 2', '{"n":0}'],
    ['SELECT 1 WHERE 1 > 2', ''],
    ['SELECT 1 AS a ORDER BY a LIMIT 1 OFFSET 1', ''],
    ['SELECT 1 AS a, 2 AS a, 3 AS a_2, MAX(4), 5 AS max', '{"a":1,"a_3":2,"a_2":3,"max_2":4,"max":5}'],
  ])('%s', async (text, rows) => expect(await rowsOf(text)).toBe(rows));

  it('needs no right and no second page', async () => {
    const permit = (): never => expect.unreachable();
    const page = await new MemoryCluster().page('SELECT 1', { permit, rowsMax: 1 });
    expect(page).toMatchObject({ rows: ['{"column":1}'], revision: 0 });
    expect(page.cursor).toBeUndefined();
  });
});

it.each([
  [
    'SELECT _key FROM customers WHERE _key IN (SELECT customer::text FROM orders)',
    '{"_key":"ada"} {"_key":"bob"}',
  ],
  ['SELECT _key FROM orders WHERE total > ALL (SELECT price FROM products)', '{"_key":"o1"} {"_key":"o3"}'],
  ['SELECT _key FROM orders WHERE total = ANY (SELECT price FROM products)', '{"_key":"o2"}'],
  ['SELECT _key FROM orders WHERE total <> ALL (SELECT lacking FROM products)', ''],
  ['SELECT (SELECT price FROM products WHERE FALSE) a, (SELECT (SELECT 2)) b', '{"a":null,"b":2}'],
  [
    'SELECT c."first name", c._key, c._value._key, c.n FROM orders o JOIN customers c ON c._key = o.customer',
    '{"first name":"Ada","_key":"ada","_key_2":1} {"_key":"bob","n":1.50}',
  ],
  [
    'SELECT o._key, c.* FROM orders o LEFT JOIN customers c ON c._key = o.customer WHERE o.total <> 14',
    '{"_key":"o2","_key_2":"bob","_value":{"n": 1.50}} {"_key":"o3"}',
  ],
  [
    "SELECT o._key, i.sku, p.price FROM orders o, UNNEST(items) i LEFT JOIN products p ON p._key = i.sku WHERE i.sku > 'a'",
    '{"_key":"o1","sku":"pen","price":2} {"_key":"o1","sku":"ink","price":6} {"_key":"o2","sku":"gone"}',
  ],
  [
    'SELECT DISTINCT ON (o._key) o._key, p.price FROM orders o, UNNEST(o.items) i, products p WHERE p._key = i.sku ORDER BY p.price DESC',
    '{"_key":"o1","price":6}',
  ],
])('%s', async (text, rows) => expect(await rowsOf(text)).toBe(rows));

it.each([
  ['SELECT name', 'name is a field, and the statement has no FROM'],
  ['SELECT *', 'expected FROM'],
  [
    'SELECT (SELECT price FROM products)',
    'column 9: this subquery stands for one value, and has several rows',
  ],
  ['SELECT (SELECT * FROM products)', 'a subquery has one column, and this one has 2'],
  ['SELECT 1,\n (SELECT a, COUNT(*) FROM products) IS NULL', 'line 2, column 3'],
  ['SELECT 1,\n (SELECT a + COUNT(*) FROM products)', 'line 2, column 10: a differs inside of a group'],
  [
    'SELECT _key FROM customers c WHERE EXISTS (SELECT 1 FROM orders WHERE customer = c._key)',
    'a subquery cannot use c',
  ],
  [
    'SELECT _key FROM orders, UNNEST(items) i WHERE 1 IN (SELECT (SELECT i FROM products))',
    'a subquery cannot use i',
  ],
  [`SELECT ${Array.from({ length: 33 }, () => '(SELECT (SELECT 1))').join(' + ')}`, 'at most 64 subqueries'],
  ['DELETE FROM orders WHERE customer IN (SELECT _key FROM customers)', 'only a SELECT can have subqueries'],
  [
    'SELECT total FROM orders o JOIN customers c ON c._key = o.customer',
    'a field begins with its keyspace, as in o.total',
  ],
  ['SELECT 1 FROM orders o, UNNEST(c.tags) t JOIN customers c ON c._key = t', 'FROM uses c before it joins'],
  ['SELECT 1 FROM orders JOIN orders ON TRUE', 'FROM has the name orders twice'],
  ['SELECT 1 FROM orders o, customers c', 'this join would read all of customers for each row'],
  [
    'SELECT 1 FROM orders o JOIN customers c ON c._key > o.customer',
    'it needs a condition such as c._key = …',
  ],
  [
    'SELECT 1 FROM orders o LEFT JOIN customers c ON TRUE WHERE c._key = o.customer',
    'would read all of customers',
  ],
  [
    'SELECT 1 FROM customers c JOIN orders o ON o.customer = c._key WHERE FALSE',
    'it needs a ready index on orders (customer)',
  ],
  ...[
    'UPPER(o.a)',
    'CAST(o.a AS TEXT)',
    'LOWER(o._key)',
    'o._content_type',
    'o._value',
    'TRIM(LOWER(TRIM(o.a)))',
  ].map((searched) => [
    `SELECT 1 FROM customers c JOIN orders o ON ${searched} = c._key`,
    'no index can have',
  ]),
  [
    'SELECT 1 FROM customers c JOIN orders o ON UPPER(o.a) = c.a AND o._value._key = c._key AND o._value._key = c.b',
    'it needs a ready index on orders (_value._key)',
  ],
  ['SELECT 1 FROM orders o JOIN customers c USING (_key)', 'there is no USING'],
  ['SELECT 1 FROM orders o RIGHT JOIN customers c ON c._key = o.customer', 'there are no other joins'],
  [
    'SELECT o.total, COUNT(*) FROM orders o JOIN customers c ON c._key = o.customer',
    'o.total differs inside of a group',
  ],
])('rejects %s', async (text, detail) => {
  await expect(shop().page(text)).rejects.toMatchObject({
    code: 'HF_QUERY_INVALID',
    detail: expect.stringContaining(detail) as string,
  });
});

describe('large keyspaces', () => {
  const cluster = new MemoryCluster();
  cluster.keyspaces.set('big', {
    rows: numbered(5000, (i) => ({ n: i, next: keyOf(i + 1), half: i % 2, tenth: i % 500 })),
    indexes: [indexOn('n'), indexOn('half', 'tenth')],
  });

  it.each([
    'SELECT b.n FROM big a JOIN big b ON b._key = a.next LIMIT 10',
    'SELECT b._key FROM big a JOIN big b ON b.n = a.n - 1 ORDER BY a.n DESC LIMIT 10',
    'SELECT b._key FROM big a JOIN big b ON b.tenth = a.n AND b.half = 1 WHERE a.n = 7',
    'SELECT n FROM big WHERE _key IN (SELECT next FROM big WHERE n < 10)',
    'SELECT _key FROM big WHERE n > (SELECT MAX(n) FROM big) - 10',
  ])('reads about as many rows as it returns: %s', async (text) => {
    cluster.reads = 0;
    expect(await cluster.all(text)).toHaveLength(10);
    expect(cluster.reads).toBeLessThan(60);
  });

  it('an index serves a join only if the joined field narrows the search in it', async () => {
    const page = cluster.page('SELECT 1 FROM big a JOIN big b ON b.tenth = a.n WHERE b.n > 0');
    await expect(page).rejects.toThrow('a ready index on big (tenth)');
    const bounded = (field: string): Promise<unknown> =>
      cluster.all(
        `SELECT COUNT(*) FROM big a JOIN big b ON b.${field} = a.n WHERE b.${field} > 1 AND a.n < 5`,
      );
    await expect(bounded('tenth')).rejects.toThrow('a ready index on big (tenth)');
    expect(await bounded('n')).toEqual([{ count: 3 }]);
  });

  it('serves the join of a caller with rights to some keys by a wider index', async () => {
    const keys = [{ start: Uint8Array.of(1), end: Uint8Array.of(200) }];
    const page = cluster.page('SELECT 1 FROM big a JOIN big b ON b.half = a.n', {
      permit: (keyspace) => ({ keyspace, keys }),
    });
    expect((await page).rows).toHaveLength(1000);
  });

  it(
    'an aggregate advances although the matches of a whole batch take longer than the deadline',
    FULL_SCALE_ONLY,
    async () => {
      const slow = new MemoryCluster();
      slow.keyspaces.set('t', { rows: numbered(2000, (i) => ({ h: i % 100 })), indexes: [indexOn('h')] });
      slow.readsMax = 50;
      slow.pageMs = 10;
      const text = `SELECT COUNT(*) FROM t a JOIN t b ON b.h = a.h WHERE a._key < '${keyOf(100)}'`;
      expect(await slow.all(text, { deadlineMs: 150 })).toEqual([{ count: 2000 }]);
    },
  );

  it('limits the values of subqueries', async () => {
    await expect(cluster.page('SELECT 1 IN (SELECT n FROM big)')).rejects.toThrow(
      'more than 4096 distinct values',
    );
    const long = `SELECT 'a' IN (SELECT _key || '${'x'.repeat(100)}' FROM big WHERE n < 2000)`;
    await expect(cluster.page(long)).rejects.toMatchObject({ code: 'HF_QUERY_TOO_LARGE' });
    const most = 'SELECT COUNT(*) FROM big WHERE tenth IN (SELECT n FROM big WHERE n < 4096)';
    expect(await cluster.all(most)).toEqual([{ count: 5000 }]);
  });

  it('EXPLAIN ANALYZE has the cost of each keyspace', async () => {
    const { plan } = await cluster.page(
      'EXPLAIN ANALYZE SELECT 1 FROM big a JOIN big b ON b._key = a.next WHERE a.n < (SELECT 3)',
    );
    expect(plan).toMatchObject({
      step: 'result',
      from: [
        { step: 'subquery 1', from: [{ step: 'one row' }] },
        {
          step: 'join',
          detail: 'b._key = a.next',
          from: [{ step: 'read' }, { step: 'lookup', actual: { given: 3 } }],
        },
      ],
    });
  });
});

it(
  'looks up fewer rows at a time when their matches are large, and limits those of one row',
  FULL_SCALE_ONLY,
  async () => {
    const cluster = new MemoryCluster();
    const text = 'x'.repeat(450_000);
    const rows = numbered(40, (i) => ({ n: i % 4, all: 0, text }));
    cluster.keyspaces.set('wide', { rows, indexes: [indexOn('n'), indexOn('all')] });
    const join = (field: string): Promise<unknown> =>
      cluster.all(
        `SELECT COUNT(b.text) FROM wide a JOIN wide b ON b."${field}" = a.n WHERE a._key < '${keyOf(4)}'`,
      );
    expect(await join('n')).toEqual([{ count: 40 }]);
    await expect(join('all')).rejects.toThrow('put wide first in FROM');
  },
);

it('reads all keyspaces at the latest revision that any of them has reached', async () => {
  const cluster = new MemoryCluster();
  for (const [name, latest] of Object.entries({ a: 5, b: 9, c: 7 }))
    cluster.keyspaces.set(name, { rows: numbered(3, () => ({})), latest });
  const text = 'SELECT a._key FROM a JOIN b ON b._key = a._key WHERE a._key IN (SELECT _key FROM c)';
  expect(await cluster.all(text, { rowsMax: 1 })).toHaveLength(3);
  expect([...cluster.revisions]).toEqual([9]);
});

describe('rights', () => {
  const only = (start: string, end: string) => [{ start: utf8(start), end: utf8(end) }];
  const permit = (keyspace: string): GrantedRows => {
    if (keyspace === 'products') throw new HoldfastError('HF_FORBIDDEN');
    return { keyspace, keys: keyspace === 'customers' ? only('b', 'c') : undefined };
  };

  it.each([
    'SELECT (SELECT MAX(price) FROM products)',
    'SELECT _key FROM orders WHERE TRUE OR EXISTS (SELECT 1 FROM orders WHERE 1 IN (SELECT price FROM products))',
    'EXPLAIN SELECT 1 FROM orders o JOIN products p ON p._key = o.customer LIMIT 0',
  ])('are needed for every keyspace: %s', async (text) => {
    await expect(shop().page(text, { permit })).rejects.toMatchObject({ code: 'HF_FORBIDDEN' });
  });

  it('hide rows from joins and subqueries', async () => {
    const joined = 'SELECT c._key FROM orders o JOIN customers c ON c._key = o.customer';
    expect(await shop().all(joined, { permit })).toEqual([{ _key: 'bob' }]);
    expect(await shop().all('SELECT (SELECT COUNT(*) FROM customers) n', { permit })).toEqual([{ n: 1 }]);
  });
});
