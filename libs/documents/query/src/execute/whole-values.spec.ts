import { ORDER_BYTES_MAX } from '@holdfast/expression';
import { parsePath } from '@holdfast/index';
import { describe, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, runQuery } from '../../testing/run-query.ts';

/** The rows of a statement over documents `{"a": …}` with these values, each in a partition of its own. */
function over(
  values: readonly string[],
  text: string,
  ...parameters: readonly unknown[]
): Promise<readonly string[]> {
  const sources = values.map((value, i) => new MemorySource([makeRow(String(i), `{"a":${value}}`)]));
  return runQuery(text, sources, parameters);
}

describe('values that an index truncates', () => {
  const long = 'm'.repeat(600);
  // Neither the keys nor the second field have the order of the values.
  const values = [
    'z',
    `${long}c`,
    'a',
    `${long}a`,
    long,
    `${long}b`,
    'y',
    `${long}a`,
    'b',
    `${long}d`,
    'c',
    `n${long}`,
  ];
  const documents = values.map((a, i) => ({ key: `k${10 + i}`, a, b: -i }));
  const rows = documents.map(({ key, ...document }) => makeRow(key, document));
  const indexes = [[], ['+a'], ['-a'], ['+a', '+b']].map((fields) =>
    fields.map((field) => ({ path: parsePath(field.slice(1)), descending: field.startsWith('-') })),
  );

  it.each(indexes.map((fields, i) => [i, fields] as const))(
    'are sorted completely with index %i',
    async (_, fields) => {
      const sources = [rows.slice(0, 8), rows.slice(8)].map(
        (part) => new MemorySource(part, fields.length > 0 ? [fields] : []),
      );
      for (const [order, sign, ties] of [
        ['a', 1, 1],
        ['a DESC', -1, 1],
        ['a, b', 1, -1],
      ] as const) {
        const sorted = documents.toSorted(
          (x, y) => sign * (x.a === y.a ? ties * (y.b - x.b) : x.a < y.a ? -1 : 1),
        );
        for (let offset = 0; offset < values.length; offset++) {
          for (const readsMax of [1, 3, 100]) {
            const found = await runQuery(
              `SELECT _key FROM t ORDER BY ${order} LIMIT 2 OFFSET ${offset}`,
              sources,
              [],
              readsMax,
            );
            expect(found).toEqual(
              sorted.slice(offset, offset + 2).map(({ key }) => JSON.stringify({ _key: key })),
            );
          }
        }
      }
    },
  );
});

it('sorts very long values, and fails where it cannot tell two of them apart', async () => {
  const long = 'm'.repeat(2 * ORDER_BYTES_MAX);
  const text = 'SELECT _key FROM t ORDER BY a LIMIT 2';
  expect(await over([`"z${long}"`, `"${long}"`, `"${long}"`], text)).toEqual([
    '{"_key":"1"}',
    '{"_key":"2"}',
  ]);
  await expect(over([`"${long}b"`, '"a"', `"${long}a"`], text)).rejects.toThrow(
    'first 102400 bytes are equal',
  );
});

it('compares, groups and sorts values at any depth', async () => {
  const deep = (leaf: string, space = ''): string =>
    `${`{"x":${space}[`.repeat(127)}${leaf}${']}'.repeat(127)}`;
  const values = [deep('2'), deep('1'), deep('1.0', ' ')];
  const keys = (...numbers: readonly number[]): readonly string[] =>
    numbers.map((key) => `{"_key":"${key}"}`);
  expect(await over(values, 'SELECT _key FROM t WHERE a = $1', JSON.parse(deep('1')))).toEqual(keys(1, 2));
  expect(await over(values, 'SELECT _key FROM t ORDER BY a')).toEqual(keys(1, 2, 0));
  expect(await over(values, 'SELECT COUNT(*) AS n FROM t GROUP BY a')).toEqual(['{"n":2}', '{"n":1}']);
  expect(await over(values, 'SELECT COUNT(DISTINCT a) AS n, MIN(a) = MAX(a) AS same FROM t')).toEqual([
    '{"n":2,"same":false}',
  ]);
});

it('treats a lone surrogate as a character of its own', async () => {
  const values = [String.raw`"x\ud83d"`, '"x\ufffd"', '"x\u{1F600}"', '""', String.raw`{"\ud83d":1}`];
  for (const where of ['a = $1', 'LOWER(a) = $1', "a LIKE $1 || '%'"]) {
    expect(await over(values, `SELECT _key FROM t WHERE ${where}`, 'x\ud83d')).toEqual(['{"_key":"0"}']);
  }
  expect(await over(values, "SELECT _key FROM t WHERE a || '' LIKE $1", '%\ude00')).toEqual([]);
  expect(await over(values, 'SELECT _key FROM t WHERE a."\ud83d" = 1')).toEqual(['{"_key":"4"}']);
  expect(await over(values, 'SELECT COUNT(DISTINCT a) AS n FROM t')).toEqual(['{"n":5}']);
});

it.each([
  [['3.3333333333333335', '100'], 'SUM(a)', '103.33333333333333'],
  [['1e20', '0.5', '-1e20'], 'SUM(a)', '0.5'],
  [['1000000000000000000000000', '1'], 'SUM(a)', '1000000000000000000000001'],
  [['1e24', '1'], 'SUM(a)', '1e+24'],
  [['1e308', '1e308'], 'AVG(a)', '1e+308'],
  [['1', '1'.repeat(1001)], 'SUM(a)', 'null'],
  [['1234567890123456789012345'], 'MAX(a)', '1234567890123456789012345'],
  [['0.12345678901234567891'], 'ROUND(a, 19)', '0.1234567890123456789'],
  [['123456789012345678.91'], 'FLOOR(a)', '123456789012345678'],
  [['1'], 'ALL - 75', '-75'],
  [['1', '1'], 'SUM(ALL a)', '2'],
])('computes aggregates and functions by the number model: case %#', async (values, expression, expected) => {
  expect(await over(values, `SELECT ${expression} AS x FROM t`)).toEqual([`{"x":${expected}}`]);
});

it('sorts by a result column that is named value or key', async () => {
  expect(await over(['1', '2'], 'SELECT -a AS _value FROM t ORDER BY _value')).toEqual([
    '{"_value":-2}',
    '{"_value":-1}',
  ]);
  expect(await over(['1', '2'], 'SELECT -a AS _key FROM t ORDER BY _key')).toEqual([
    '{"_key":-2}',
    '{"_key":-1}',
  ]);
  expect(await over(['1', '2'], 'SELECT -a AS a FROM t ORDER BY _value.a')).toEqual(['{"a":-1}', '{"a":-2}']);
});
