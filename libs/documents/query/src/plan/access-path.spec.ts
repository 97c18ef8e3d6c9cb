import { parsePath } from '@holdfast/index';
import { type KeyInterval, utf8 } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { bindQuery, makeRow } from '../../testing/run-query.ts';
import { SelectRunner } from '../execute/page.ts';
import { explainPlan, type PlanStep } from './explain.ts';
import { planSelect } from './select-plan.ts';

const INDEXES = [['email'], ['city', 'age'], ['age']].map((fields) =>
  fields.map((path) => ({ path: parsePath(path), descending: false })),
);
const source = new MemorySource(
  Array.from({ length: 5000 }, (_, i) =>
    makeRow(`${'abcd'[i % 4]}/${i}`, { email: `u${i}@x`, age: i % 90, city: `c${i % 20}` }),
  ),
  INDEXES,
);

/** The innermost step of the plan. */
function accessOf(condition: string, keys?: readonly KeyInterval[]): string {
  const text = `SELECT * FROM u ${condition}`;
  const { statement } = bindQuery(text);
  if (statement.kind !== 'select') throw new Error('a SELECT');
  const plan = planSelect(text, statement);
  let step: PlanStep = explainPlan(plan, new SelectRunner(plan, keys).access(source.environment), true);
  while (step.from !== undefined) [step] = step.from;
  return `${step.step} ${step.detail ?? ''}`.trim();
}

describe('a limit', () => {
  it.each([
    // A scan with a limit ends early only if matching rows are frequent.
    ["WHERE email = 'u77@x' LIMIT 1", 'index index-0 (email)'],
    ["WHERE city = 'c3' LIMIT 20", 'index index-1 (city, age)'],
    ['WHERE age >= 0 LIMIT 20', 'full scan'],
    ['LIMIT 20', 'full scan'],
    ['ORDER BY age LIMIT 20', 'index index-2 (age)'],
  ])('%s: %s', (condition, step) => {
    expect(accessOf(condition)).toBe(step);
  });
});

it('one key is one row, whatever else is compared', () => {
  expect(accessOf("WHERE _key = 'a/4' AND email = 'u4@x'")).toBe('key range');
});

describe('for a caller with some of the keys', () => {
  const keys = [{ start: utf8('a/'), end: utf8('a0') }];

  it.each([
    ["WHERE email = 'u76@x'", 'index index-0 (email)'],
    ["WHERE city = 'c3' AND age IN (3, 23)", 'index index-1 (city, age), 2 ranges'],
    ["WHERE city = 'c3'", 'index index-1 (city, age)'],
    ['WHERE age BETWEEN 3 AND 5', 'index index-2 (age)'],
    ['ORDER BY age LIMIT 1', 'index index-2 (age)'],
    ["WHERE _key = 'a/4' AND age > 3", 'key range'],
  ])('%s: %s', (condition, step) => {
    expect(accessOf(condition, keys)).toBe(step);
  });
});

it('an index that narrows nothing is no way around a scan, however few entries it is taken to have', () => {
  const text = "SELECT COUNT(*) AS n FROM u WHERE name = 'x'";
  const { statement } = bindQuery(text);
  if (statement.kind !== 'select') throw new Error('a SELECT');
  const plan = planSelect(text, statement);
  const { rows, indexes } = source.environment;
  const understated = indexes.map((index) => ({ ...index, statistics: { ...index.statistics, count: 10 } }));
  expect(new SelectRunner(plan).access({ rows, indexes: understated }).kind).toBe('keys');
});
