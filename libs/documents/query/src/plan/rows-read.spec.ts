import { valueOfJson } from '@holdfast/expression';
import { parseIndexExpression } from '@holdfast/index';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, planText, toIndexCondition } from '../../testing/run-query.ts';
import { SelectRunner } from '../execute/page.ts';

const source = new MemorySource(
  Array.from({ length: 3000 }, (_, i) =>
    makeRow(`k${i}`, {
      id: i,
      age: i % 2 === 0 ? null : i % 1000,
      on: true,
      at: new Date(Date.UTC(2026, 0, 1, i)).toISOString(),
      words: ['all', i % 300 === 0 ? 'zebra' : 'horse'],
      email: `U${i}@x`,
      state: i % 100 === 0 ? 'open' : 'done',
      items: [
        { sku: `s${i}`, qty: 1 },
        { sku: `s${i + 1}`, qty: 2, tags: [i] },
      ],
    }),
  ),
  [
    ['id'],
    ['age'],
    ['items[*].sku'],
    ['items[*].tags[*]'],
    ['LOWER(email)', 'email IS NOT NULL'],
    ['CASEFOLD(email)'],
    ['email', "state = 'open'"],
    ['TIME_MS(at)'],
    ['on,at'],
    ['on,words,at'],
    ['state,on'],
  ].map(([fields, ...where]) => ({
    fields: fields.split(',').map((field) => ({ ...parseIndexExpression(field), descending: false })),
    where: where.map((text) => toIndexCondition(text)).at(0),
  })),
);

/** The counts are those of EXPLAIN ANALYZE. */
it.each([
  ['SELECT * FROM u WHERE id IN $1', [5, 77, 2999], 3],
  ['SELECT * FROM u WHERE _key IN $1', ['k5', 'k77', 'absent'], 2],
  ['SELECT * FROM u WHERE id = ANY($1)', [5], 1],
  ['SELECT * FROM u WHERE $1 IS NULL OR id = $1', 5, 1],
  ['SELECT * FROM u ORDER BY age, _key LIMIT $1', 10, 10],
  ['SELECT * FROM u WHERE age > 0 ORDER BY age DESC, _key LIMIT $1', 10, 13],
  ['SELECT * FROM u ORDER BY age NULLS LAST LIMIT $1', 10, 10],
  ['SELECT * FROM u ORDER BY age DESC NULLS FIRST LIMIT $1', 10, 10],
  ['SELECT MAX(age) FROM u', 0, 1],
  ['SELECT MIN(age) FROM u WHERE _value.on', 0, 1],
  ['SELECT * FROM u WHERE _value.on AND (id = $1 OR age = 7)', 4, 4],
  ['SELECT * FROM u WHERE id = $1 OR age = 7 ORDER BY LOWER(_key)', 4, 4],
  ['SELECT * FROM u WHERE (id, _key) > ($1, _key) ORDER BY id LIMIT 5', 2000, 6],
  ['SELECT * FROM u WHERE $1 IN items[*].sku', 's7', 2],
  ['SELECT * FROM u WHERE $1 = ANY(items[*].sku)', 's7', 2],
  ['SELECT * FROM u WHERE ANY i IN items SATISFIES i.sku = $1 AND i.qty > 1 END', 's7', 2],
  ['SELECT * FROM u WHERE ANY i IN items SATISFIES i.sku IN $1 END', ['s7', 's70'], 4],
  ['SELECT * FROM u WHERE ANY i IN items SATISFIES $1 IN i.tags END', 7, 1],
  ['SELECT * FROM u WHERE ANY t IN items[*].tags[*] SATISFIES t BETWEEN 5 AND $1 END', 7, 3],
  ['SELECT SUM(i.qty) FROM u, UNNEST(items) AS i WHERE i.sku = $1', 's7', 2],
  ['SELECT * FROM u WHERE LOWER(email) = LOWER($1)', 'U7@X', 1],
  ['SELECT * FROM u WHERE LOWER(email) IN $1', ['u7@x', 'u8@x'], 2],
  ['SELECT * FROM u WHERE email ILIKE $1', 'u77@%', 1],
  ['SELECT * FROM u ORDER BY CASEFOLD(email) LIMIT $1', 5, 5],
  ['SELECT * FROM u WHERE state = $1', 'open', 30],
  ['SELECT * FROM u WHERE at::timestamptz < $1', '2026-01-01T05:30:00+02:00', 4],
  ['SELECT * FROM u ORDER BY TIME_MS(at) DESC LIMIT $1', 5, 5],
  ['SELECT * FROM u WHERE _value.on AND at < $1 ORDER BY at DESC LIMIT 5', '2026-02-01T00:00:00.000Z', 5],
  [
    'SELECT * FROM u WHERE TIME_MS(at) < TIME_MS($1) ORDER BY TIME_MS(at) DESC LIMIT 5',
    '2026-02-01T00:00:00.000Z',
    5,
  ],
  [
    'SELECT * FROM u WHERE (at, _key) > ($1, _key) AND _value.on ORDER BY at LIMIT 5',
    '2026-02-01T00:00:00.000Z',
    6,
  ],
  ['SELECT * FROM u WHERE _value.on AND $1 IN words ORDER BY at DESC LIMIT 21', 'zebra', 10],
  ['SELECT * FROM u WHERE _value.on AND $1 IN words ORDER BY at DESC LIMIT 3', 'zebra', 3],
  ["SELECT * FROM u WHERE _value.on AND 'all' IN words AND $1 IN words", 'zebra', 10],
  [
    "SELECT * FROM u WHERE state = 'done' AND (_value.on, _key) > (TRUE, $1) ORDER BY _value.on, _key LIMIT 10",
    'k8',
    10,
  ],
  [
    "SELECT * FROM u WHERE state = 'done' AND (_value.on, _key) < (TRUE, $1) ORDER BY _value.on DESC LIMIT 10",
    'k2',
    10,
  ],
  ['SELECT * FROM u WHERE state IN $1 ORDER BY _value.on LIMIT 10', ['open', 'done'], 10],
  ["SELECT * FROM u WHERE state = 'done' ORDER BY state, _value.on LIMIT $1", 10, 10],
  ['SELECT * FROM u WHERE age = $1 ORDER BY _key DESC LIMIT 2', 7, 2],
  ['SELECT * FROM u WHERE state = $1 ORDER BY email LIMIT 3', 'open', 3],
])('%s reads no more than it needs', async (text, parameter, reads) => {
  const { plan } = planText(text, [valueOfJson(JSON.stringify(parameter))]);
  const limits = { rowsMax: plan.limit ?? Infinity, readsMax: Infinity, readBytesMax: Infinity };
  const { work } = await new SelectRunner(plan).run(source, source.environment, {
    after: undefined,
    resume: undefined,
    ...limits,
  });
  expect(Math.max(work.entries, work.rows)).toBe(reads);
});

it('tests a function of the key before it reads the row of an entry', async () => {
  const { plan } = planText('SELECT * FROM u WHERE id < 100 AND LENGTH(_key) = 2 ORDER BY id', []);
  const request = {
    after: undefined,
    resume: undefined,
    rowsMax: 100,
    readsMax: Infinity,
    readBytesMax: Infinity,
  };
  const { work, rows } = await new SelectRunner(plan).run(source, source.environment, request);
  expect([work.entries, work.rows, rows.length]).toEqual([100, 10, 10]);
});
