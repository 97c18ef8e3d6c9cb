import { parsePath } from '@holdfast/index';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, runQuery } from '../../testing/run-query.ts';

const DOCUMENT =
  '{"n":7,"text":" +12.9 ","none":null,"tags":[ "a", 1.50, null, 1.5 ],"items":[{"q":1,"t":[1,2]},{"q":3},5]}';
const source = new MemorySource([makeRow('k', DOCUMENT)]);

it.each([
  ['tags[-1]', '1.5'],
  ['tags[-5]', undefined],
  ['k.items[-2].q', '3'],
  ['items[*].q', '[1,3]'],
  ['items[*].t[*]', '[1,2]'],
  ['n[*]', undefined],
  ['ANY i IN items SATISFIES i.q = 3 END', 'true'],
  ['ANY i IN items SATISFIES i.q = 3 AND i.t IS NOT NULL END', 'false'],
  ['EVERY i IN items SATISFIES i.q > 0 END', 'null'],
  ['EVERY i IN [] SATISFIES FALSE END', 'true'],
  ['ANY i IN n SATISFIES TRUE END', 'null'],
  ['ANY i IN items SATISFIES i.q < ALL(i.t) OR ANY t IN i.t SATISFIES t > i.q END END', 'true'],
  ['(ANY i IN items SATISFIES i.q = 3 END) > ALL([FALSE, FALSE])', 'true'],
  ['n <> ALL(tags)', 'null'],
  ['n = ANY(tags)', 'null'],
  ['n NOT IN [absent, 9]', 'null'],
  ['absent <> ALL([])', 'true'],
  ["CAST('-.5' AS REAL)", '-0.5'],
  ["DATE_TRUNC('hour', '2026-10-03T15:40:00Z', 'Australia/Lord_Howe')", '"2026-10-03T15:30:00.000Z"'],
  ["DATE_TRUNC('hour', '2026-09-26T14:05:00Z', 'Pacific/Chatham')", '"2026-09-26T14:00:00.000Z"'],
  ['ARRAY_APPEND(tags, [n])', '[ "a", 1.50, null, 1.5,[7]]'],
  ['ARRAY_REMOVE(tags, 1.5)', '["a",null]'],
  ["ARRAY_SUM(ARRAY_REMOVE(tags, 'a'))", '3'],
  ['ARRAY_SUM([])', '0'],
  ['ARRAY_OVERLAP(tags, [NULL, 2])', 'false'],
  ['ARRAY_OVERLAP(tags, [15e-1])', 'true'],
  ["{n: absent, 'a b': [absent, n]}", '{"a b":[null,7]}'],
  ['CAST(text AS INTEGER)', '12'],
  ['CAST(-n / 2 AS INT)', '-3'],
  ['CAST(items[1] AS TEXT)', String.raw`"{\"q\":3}"`],
  ["'ΟΔΟΣΑ' ILIKE 'οδος%'", 'true'],
  ['TRUE OR COUNT(*) > 1', 'true'],
  ["DATE('2026-03-28T23:30:00Z', 'Europe/Zurich')", '"2026-03-29"'],
  ["DATE_TRUNC('day', '2026-03-29T12:00:00Z', 'Europe/Zurich')", '"2026-03-28T23:00:00.000Z"'],
  ["DATE_TRUNC('hour', '2026-10-25T01:30:00Z', 'Europe/Zurich')", '"2026-10-25T01:00:00.000Z"'],
  ["DATE_TRUNC('hour', '2026-01-01T00:00:00Z', '+05:30')", '"2025-12-31T23:30:00.000Z"'],
  ["REPLACE('aaab aab', 'aab', '$&')", '"a$& $&"'],
  ["REPLACE('aaa', 'aa', '')", '"a"'],
  ["REPLACE('abc', '', 'x')", '"abc"'],
  ["SPLIT_PART('a::b::c', '::', 2)", '"b"'],
  ["SPLIT_PART('a,b,c', ',', -1)", '"c"'],
  ["SPLIT_PART('a,b,c', ',', 4)", '""'],
  ["SPLIT_PART('a,b,c', '', 1)", '"a,b,c"'],
  ["SPLIT_PART('a,b,c', ',', 0)", 'null'],
  ["DATE_TRUNC('week', '1969-12-28')", '"1969-12-22T00:00:00.000Z"'],
  ["DATE_TRUNC('quarter', '0050-08-31')", '"0050-07-01T00:00:00.000Z"'],
  ["DATE_TRUNC('day', '2026-12-18T09:30:00')", '"2026-12-18T00:00:00.000Z"'],
])('%s is %s', async (expression, json) => {
  expect(await runQuery(`SELECT ${expression} AS x FROM k`, [source])).toEqual([
    json === undefined ? '{}' : `{"x":${json}}`,
  ]);
});

// Clocks skip or repeat midnight in these zones, and Apia has left out a whole day.
it.each([
  ['America/Havana', 2024],
  ['America/Sao_Paulo', 2017],
  ['Asia/Beirut', 2024],
  ['Pacific/Apia', 2011],
])('a day in %s begins at the first moment with its date', async (zone, year) => {
  const times = Array.from({ length: 370 }, (_, day) =>
    makeRow(`k${day}`, { t: Date.UTC(year, 0, day + 1, 15) }),
  );
  const start = "TIME_MS(DATE_TRUNC('day', t, $1))";
  const isRight = `DATE(TIME(${start}), $1) = DATE(t, $1) AND DATE(TIME(${start} - 1), $1) < DATE(t, $1)`;
  const rows = await runQuery(
    `SELECT COUNT(*) FROM k WHERE ${isRight}`,
    [new MemorySource(times)],
    [zone],
    1000,
  );
  expect(rows).toEqual(['{"count":370}']);
});

it('does not make a value that is deeper than a document can be', async () => {
  const deep = new MemorySource([makeRow('k', '['.repeat(256) + ']'.repeat(256))]);
  await expect(runQuery('SELECT [_value] FROM k', [deep])).rejects.toThrow('nested at most 256 levels');
});

it('nested quantifiers end with the budget of their row', async () => {
  const long = new MemorySource([makeRow('k', { a: Array.from({ length: 1000 }, () => 0) })]);
  const text = 'SELECT _key FROM k WHERE ANY x IN a SATISFIES ANY y IN a SATISFIES x > y END END';
  await expect(runQuery(text, [long])).rejects.toThrow('one row needs more than the limit');
});

it('GROUP BY takes a position or a qualified field as it is, whatever the columns are called', async () => {
  const rows = new MemorySource(
    [makeRow('k', { a: 1, b: 2 }), makeRow('l', { a: 1, b: 3 })],
    [[{ path: parsePath('a'), descending: false }]],
  );
  for (const item of ['1', 'k.a', 'b'])
    expect(await runQuery(`SELECT a AS b, 0 AS a FROM k GROUP BY ${item}`, [rows])).toEqual([
      '{"b":1,"a":0}',
    ]);
});

it.each([
  ['n AS x FROM k ORDER BY -x', ['{"x":2}', '{"x":1}']],
  ['[n] AS x FROM k ORDER BY x[0] DESC', ['{"x":[2]}', '{"x":[1]}']],
  ['n AS x FROM k ORDER BY k.x + 0', ['{"x":1}', '{"x":2}']],
  // The statement itself shows that the name is also that of a field.
  ['-n AS n FROM k ORDER BY n + 0', ['{"n":-1}', '{"n":-2}']],
])('an expression in ORDER BY can use an alias: %s', async (rest, expected) => {
  const rows = new MemorySource([makeRow('a', { n: 1, x: 0 }), makeRow('b', { n: 2, x: 0 })]);
  expect(await runQuery(`SELECT ${rest}`, [rows])).toEqual(expected);
});

it('an index returns a row once for <> with a value that it truncates', async () => {
  const long = 'x'.repeat(520);
  const rows = ['a', 'b'].map((end) => makeRow(end, { a: long + end }));
  const indexed = new MemorySource(rows, [[{ path: parsePath('a'), descending: false }]]);
  const { indexes } = indexed.environment;
  // Makes the index the cheaper path.
  Object.assign(indexed.environment, { indexes, rows: { count: 1000, sample: [], perValue: [] } });
  const text = 'SELECT COUNT(*) FROM k WHERE a <> $1';
  expect(await runQuery(text, [indexed], [`${long}a`])).toEqual(['{"count":1}']);
});
