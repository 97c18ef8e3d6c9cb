import { Pacer } from '@holdfast/expression';
import { Prng, randomChance, randomPick } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { randomCondition, randomOrder, varyParameters, withParameters } from '../../testing/random-query.ts';
import { NOW_MS, TYPED_SCHEMA } from '../../testing/run-query.ts';
import { bindStatement } from '../bind/bind-statement.ts';
import { parseParameters } from '../bind/bindings.ts';
import { type KeyspaceSchema, NO_SCHEMA, toFieldTypes } from '../bind/schema-catalog.ts';
import { type PlannedStatement, planStatement } from '../change/plan-statement.ts';
import { parseQuery } from '../language/parse-query.ts';
import { PlanCache } from './plan-cache.ts';

const pacing = new Pacer(() => Promise.resolve());
const TABLE: KeyspaceSchema = { ...NO_SCHEMA, key: [{ name: 'a', type: 'S' }] };
const AMBIGUOUS: KeyspaceSchema = { ...NO_SCHEMA, declares: () => true };

/** Without the steps, which a cached plan estimates for its largest parameters. */
function describePlan({ plan, insertion, returning, ...rest }: PlannedStatement): unknown {
  const parts = [plan, insertion?.parts, returning?.parts].map((part) => part && { ...part, steps: 0 });
  return { ...rest, parts };
}

/** Plans a call with the cache, and requires the plan that it has by itself. */
function call(
  cache: PlanCache,
  text: string,
  texts: readonly string[],
  nowMs = NOW_MS,
  schema = TYPED_SCHEMA,
): void {
  const bindings = {
    parameters: parseParameters({ parameters: texts }),
    nowMs,
    types: toFieldTypes(() => schema),
  };
  const parsed = parseQuery(text);
  const filled = (cache.find(0, text) ?? cache.add(0, parsed))?.plan(bindings, pacing);
  if (filled === undefined) return;
  const { statement, fields, declared } = bindStatement(parsed, bindings);
  expect([filled.fields, filled.declared]).toEqual([fields, declared]);
  expect(describePlan(filled.planned), `${text} with ${texts.join()}`).toEqual(
    describePlan(planStatement(text, statement)),
  );
}

it.each([
  ['SELECT n FROM k WHERE _key = $1', ['"a"'], ['"b"']],
  ['SELECT * FROM k WHERE _key IN ($1, $2) AND n > -$3', ['"a"', '"b"', '1'], ['"c"', '"c"', '2.5']],
  ['SELECT * FROM k WHERE o = $1 ORDER BY n DESC LIMIT $2', ['"a"', '10'], ['"b"', '10']],
  ['SELECT COUNT(*) FROM k WHERE $1 IS NULL OR city ILIKE $1', ['"a%"'], ['"b%"']],
  [
    'SELECT * FROM k WHERE at BETWEEN NOW() - $1::interval AND $2',
    ['"1 day"', '"2027-01-01"'],
    ['"2 h"', '"2028-01-01"'],
  ],
  ['UPDATE k SET b = b + $2, at = NOW() WHERE _key = $1 RETURNING b * $2', ['"a"', '1'], ['"b"', '2']],
  ['DELETE FROM k WHERE _key = $1 AND _revision = $2', ['"a"', '1'], ['"b"', '2']],
  ["INSERT INTO k (_key, n) VALUES ('u/' || $1, $2), ($3, -$2)", ['"a"', '1.10', '"b"'], ['"c"', '2', '"d"']],
  [
    'INSERT INTO k (_key, d) VALUES ($1, $2) ON CONFLICT (_key) DO UPDATE SET d = $2',
    ['"a"', '{}'],
    ['"b"', '{"x":1}'],
  ],
])('binds and plans once: %s', (text, first, second) => {
  const cache = new PlanCache();
  call(cache, text, first);
  call(cache, text, second, NOW_MS + 1, { ...TYPED_SCHEMA });
  expect(cache.counters).toMatchObject({ prepared: 1, reused: 1 });
});

it('keeps a plan for each value that decides it', () => {
  const cache = new PlanCache();
  for (const city of ['null', '"a"', 'null', '"b"'])
    for (const limit of ['10', '20'])
      call(cache, 'SELECT * FROM k WHERE $1 IS NULL OR city = $1 LIMIT $2', [city, limit]);
  expect(cache.counters).toMatchObject({ prepared: 4, reused: 4 });
});

it('seldom prepares a statement whose calls all have other plans', () => {
  const cache = new PlanCache();
  for (let i = 0; i < 100; i++) call(cache, 'SELECT * FROM k WHERE a IN $1', [`[${i}]`]);
  expect(cache.counters).toMatchObject({ prepared: 10, reused: 0 });
});

it('does not share a statement between tenants', () => {
  const cache = new PlanCache();
  call(cache, 'SELECT * FROM k', []);
  expect(cache.find(0, 'SELECT * FROM k')).toBeDefined();
  expect(cache.find(1, 'SELECT * FROM k')).toBeUndefined();
});

const VALUES = [
  '1',
  "'a'",
  '- 1.50',
  'b + 2',
  '10 / 2',
  "'k' || '1'",
  "LOWER('A')",
  'ROUND(1.5, 1)',
  "COALESCE(a, 'b')",
  'NULLIF(1, 2)',
  "CAST('1' AS integer)",
  'CASE WHEN 1 IS NULL THEN 2 WHEN a > 2 THEN 10 END',
  "[1, 'a']",
  'NOW_MS() % 2',
  "NOW() - '1 day'::interval * 2",
  "DATE_TRUNC('day', at)",
  "at > '2026-12-18'",
  "at IN ('2026-12-18', NOW())",
  "a ILIKE 'a%'",
  "(1 IS NULL OR a = 'a')",
];

function randomStatement(random: Prng): string {
  const value = (): string => randomPick(random, VALUES);
  const where = `WHERE ${randomPick(random, [randomCondition(random, 2), "a = 'a'", `_key = 'k1' AND b = (${value()})`])}`;
  const returning = randomChance(random, 0.5) ? ` RETURNING ${value()} AS r` : '';
  const key = (): string =>
    randomPick(random, ["'k1'", "'k2'", "'k' || '17'", "CASE WHEN 1 < 2 THEN 'a' ELSE 'b' END"]);
  return randomPick(random, [
    `SELECT ${value()} AS x FROM k ${where}${randomOrder(random)} LIMIT 10 OFFSET 1`,
    `SELECT b + 1 AS x, SUM(c * 2) AS y FROM k ${where} GROUP BY b + 1 HAVING SUM(c * 2) > 1`,
    `SELECT DISTINCT ${value()} AS x FROM k, UNNEST(tags) AS tag ${where} AND tag <> 1`,
    `UPDATE k SET a = ${value()}, b = ${value()} ${where}${returning}`,
    `DELETE FROM k ${where}${randomOrder(random)} LIMIT 2${returning}`,
    `INSERT INTO k (_key, a) VALUES (${key()}, 1), (${key()}, ${value()}) ON CONFLICT (_key) DO UPDATE SET b = ${value()}${returning}`,
  ]);
}

it('gives each call the plan that it has by itself, and none to a call with an error', () => {
  const cache = new PlanCache();
  const seeds = scaled(2000);
  for (let seed = 0; seed < seeds; seed++) {
    const random = new Prng(seed);
    const { text, parameters } = withParameters(random, randomStatement(random));
    for (let i = 0; i < 10; i++) {
      const schema = randomChance(random, 0.8)
        ? TYPED_SCHEMA
        : randomPick(random, [NO_SCHEMA, TABLE, AMBIGUOUS]);
      call(cache, text, i === 0 ? parameters : varyParameters(random, parameters), NOW_MS + i, schema);
    }
  }
  expect(cache.counters.reused).toBeGreaterThan(seeds);
});
