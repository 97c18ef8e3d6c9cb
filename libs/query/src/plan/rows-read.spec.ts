import { parsePath } from '@holdfast/index';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow } from '../../testing/run-query.ts';
import { SelectRunner } from '../execute/page.ts';
import { valueOfJson } from '../value/value.ts';
import { planStatement } from './plan-statement.ts';

const source = new MemorySource(
  Array.from({ length: 3000 }, (_, i) =>
    makeRow(`k${i}`, { id: i, age: i % 2 === 0 ? null : i % 1000, on: true }),
  ),
  ['id', 'age'].map((field) => [{ path: parsePath(field), descending: false }]),
);

/** The counts are those of EXPLAIN ANALYZE. */
it.each([
  ['SELECT * FROM u WHERE id IN $1', [5, 77, 2999], 3],
  ['SELECT * FROM u WHERE key IN $1', ['k5', 'k77', 'absent'], 2],
  ['SELECT * FROM u WHERE id = ANY($1)', [5], 1],
  ['SELECT * FROM u WHERE $1 IS NULL OR id = $1', 5, 1],
  ['SELECT * FROM u ORDER BY age, key LIMIT $1', 10, 10],
  ['SELECT * FROM u WHERE age > 0 ORDER BY age DESC, key LIMIT $1', 10, 13],
  ['SELECT * FROM u ORDER BY age NULLS LAST LIMIT $1', 10, 10],
  ['SELECT * FROM u ORDER BY age DESC NULLS FIRST LIMIT $1', 10, 10],
  ['SELECT MAX(age) FROM u', 0, 1],
  ['SELECT MIN(age) FROM u WHERE value.on', 0, 1],
  ['SELECT * FROM u WHERE value.on AND (id = $1 OR age = 7)', 4, 4],
  ['SELECT * FROM u WHERE id = $1 OR age = 7 ORDER BY LOWER(key)', 4, 4],
  ['SELECT * FROM u WHERE (id, key) > ($1, key) ORDER BY id LIMIT 5', 2000, 6],
])('%s reads no more than it needs', async (text, parameter, reads) => {
  const { plan } = planStatement(text, { parameters: [valueOfJson(JSON.stringify(parameter))], nowMs: 0 });
  const limits = { rowsMax: plan.limit ?? Infinity, readsMax: Infinity, readBytesMax: Infinity };
  const { work } = await new SelectRunner(plan).run(source, source.environment, {
    after: undefined,
    resume: undefined,
    ...limits,
  });
  expect(Math.max(work.entries, work.rows)).toBe(reads);
});
