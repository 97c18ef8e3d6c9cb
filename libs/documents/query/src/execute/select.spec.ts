import { parsePath } from '@holdfast/index';
import { describe, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, runQuery } from '../../testing/run-query.ts';

const PEOPLE = [
  makeRow('u/1', { name: 'Ada', age: 36, address: { city: 'Bern' }, tags: ['a', 'b'] }),
  makeRow('u/2', { name: 'Bob', age: 17, address: { city: 'Bern' } }),
  makeRow('u/3', { name: 'Cyd', age: 50, address: { city: 'Basel' }, tags: ['b'] }),
  makeRow('u/4', { name: 'Dan', address: { city: 'Bern' } }),
  makeRow('u/5', { name: 'Eve', age: null, address: { city: 'Genf' } }),
  makeRow('u/6', { name: 'Fay', age: 36.5, address: { city: 'Bern' }, tags: [] }),
  makeRow('u/7', 'not JSON'),
];
const field = (
  path: string,
  descending = false,
): { path: ReturnType<typeof parsePath>; descending: boolean } => ({
  path: parsePath(path),
  descending,
});
const INDEXES = [
  [],
  [[field('address.city'), field('age', true)]],
  [[field('age')], [field('address.city')], [field('tags')]],
];

describe.each(INDEXES.map((indexes, i) => [i, indexes] as const))('with the indexes %i', (_, indexes) => {
  const sources = [PEOPLE.slice(0, 3), PEOPLE.slice(3)].map((rows) => new MemorySource(rows, indexes));
  const names = async (query: string, ...parameters: readonly unknown[]): Promise<readonly unknown[]> =>
    (await runQuery(query, sources, parameters)).map((row) => (JSON.parse(row) as { name?: string }).name);
  /** Without ORDER BY, the order depends on the plan. */
  const anyOrder = async (query: string, ...parameters: readonly unknown[]): Promise<readonly unknown[]> =>
    (await names(query, ...parameters)).toSorted((a, b) => String(a).localeCompare(String(b)));

  it('has * beside other columns', async () => {
    const first = async (query: string): Promise<unknown> =>
      JSON.parse((await runQuery(query, sources, []))[0]);
    const all = { _key: 'u/2', _value: { name: 'Bob', age: 17, address: { city: 'Bern' } } };
    expect(await first('SELECT _key, * FROM u WHERE age = 17')).toEqual({ ...all, _key_2: 'u/2' });
    expect(await first('SELECT p.*, -age AS n FROM u p WHERE age > 0 ORDER BY 3 DESC')).toEqual({
      ...all,
      n: -17,
    });
    expect(await first('SELECT age, * FROM u, UNNEST(tags) AS tag WHERE age = 50')).toMatchObject({
      age: 50,
      _key: 'u/3',
      tag: 'b',
    });
  });

  it('finds rows by their fields', async () => {
    expect(await anyOrder('SELECT name FROM u WHERE address.city = $1', 'Bern')).toEqual([
      'Ada',
      'Bob',
      'Dan',
      'Fay',
    ]);
    expect(await anyOrder('SELECT name FROM u WHERE age > 17')).toEqual(['Ada', 'Cyd', 'Fay']);
    expect(await anyOrder("SELECT name FROM u WHERE age IN (17, 50) OR name = 'Eve'")).toEqual([
      'Bob',
      'Cyd',
      'Eve',
    ]);
    expect(await anyOrder("SELECT name FROM u WHERE 'b' IN tags")).toEqual(['Ada', 'Cyd']);
    expect(await names("SELECT name FROM u WHERE _key BETWEEN 'u/2' AND 'u/3'")).toEqual(['Bob', 'Cyd']);
  });

  it('distinguishes null from missing only on request', async () => {
    expect(await anyOrder('SELECT name FROM u WHERE age IS NULL AND name IS NOT NULL')).toEqual([
      'Dan',
      'Eve',
    ]);
    expect(await names('SELECT name FROM u WHERE age IS MISSING AND name IS NOT MISSING')).toEqual(['Dan']);
    expect(await anyOrder('SELECT name FROM u WHERE NOT age = 17')).toEqual(['Ada', 'Cyd', 'Fay']);
  });

  it('sorts, and stops when there is enough', async () => {
    const bern = "FROM u WHERE address.city = 'Bern' ORDER BY age";
    expect(await names(`SELECT name ${bern} DESC LIMIT 2`)).toEqual(['Fay', 'Ada']);
    expect(await names(`SELECT name ${bern}`)).toEqual(['Dan', 'Bob', 'Ada', 'Fay']);
    expect(await names(`SELECT name ${bern} NULLS LAST LIMIT 2 OFFSET 2`)).toEqual(['Fay', 'Dan']);
    expect(await names('SELECT name FROM u ORDER BY address.city, age DESC')).toEqual([
      undefined,
      'Cyd',
      'Fay',
      'Ada',
      'Bob',
      'Dan',
      'Eve',
    ]);
    expect(await names('SELECT name FROM u ORDER BY _key DESC LIMIT 3')).toEqual([undefined, 'Fay', 'Eve']);
  });

  it('counts and groups over all partitions', async () => {
    const rows = await runQuery(
      'SELECT address.city, COUNT(*) AS n, AVG(age) AS age FROM u WHERE name IS NOT NULL GROUP BY address.city ORDER BY n DESC, city',
      sources,
    );
    expect(rows).toEqual([
      '{"city":"Bern","n":4,"age":29.833333333333332}',
      '{"city":"Basel","n":1,"age":50}',
      '{"city":"Genf","n":1,"age":null}',
    ]);
    expect(await runQuery('SELECT COUNT(*), COUNT(age) AS ages, SUM(age) AS sum FROM u', sources)).toEqual([
      '{"count":7,"ages":4,"sum":139.5}',
    ]);
    expect(await runQuery("SELECT COUNT(*) FROM u WHERE age = 'x'", sources)).toEqual(['{"count":0}']);
    expect(await runQuery('SELECT DISTINCT address.city FROM u WHERE age > 0', sources)).toEqual([
      '{"city":"Basel"}',
      '{"city":"Bern"}',
    ]);
  });

  it('finds columns of the result by their names in GROUP BY, HAVING and ORDER BY', async () => {
    expect(
      await runQuery(
        'SELECT UPPER(address.city) AS town, COUNT(*) AS n FROM u GROUP BY town HAVING n > 1 ORDER BY n + 0 DESC, town',
        sources,
      ),
    ).toEqual(['{"town":"BERN","n":4}']);
    // An aggregate may have the name of its field.
    expect(
      await runQuery(
        "SELECT MAX(age) AS age FROM u WHERE address.city = 'Bern' GROUP BY age HAVING age > 30",
        sources,
      ),
    ).toEqual(['{"age":36}', '{"age":36.5}']);
  });

  it('takes a value that is neither true nor false for unknown, with NOT as well', async () => {
    expect(await names('SELECT name FROM u WHERE age')).toEqual([]);
    expect(await names('SELECT name FROM u WHERE NOT age')).toEqual([]);
    expect(await names("SELECT name FROM u WHERE NOT (name OR address.city = 'Bern')")).toEqual([]);
  });

  it('computes times and rounded numbers', async () => {
    const columns =
      "TIME(TIME_MS('2026-12-18T01:00:00+01:00')) AS day, TIME_MS(name) AS other, ROUND(age / 7, 2) AS weeks";
    expect(await runQuery(`SELECT ${columns} FROM u WHERE name = 'Fay'`, sources)).toEqual([
      '{"day":"2026-12-18T00:00:00.000Z","other":null,"weeks":5.21}',
    ]);
  });

  it('gives fields as they were written', async () => {
    const [row] = await runQuery(
      "SELECT _key, age, tags, age * 2 AS twice FROM u WHERE name = 'Fay'",
      sources,
    );
    expect(row).toBe('{"_key":"u/6","age":36.5,"tags":[],"twice":73}');
  });
});
