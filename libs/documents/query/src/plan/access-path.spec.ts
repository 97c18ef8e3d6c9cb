import { parsePath } from '@holdfast/index';
import { type KeyInterval, utf8 } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { bindQuery, makeRow } from '../../testing/run-query.ts';
import { type ResumePoint, SelectRunner } from '../execute/page.ts';
import { explainPlan, type PlanStep } from './explain.ts';
import type { PlanningContext, UnionPath } from './path-types.ts';
import { planSelect } from './select-plan.ts';
import { PLANNED_SPANS_MAX, SPANS_MAX } from './single-paths.ts';
import { UNKNOWN } from './statistics.ts';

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

describe('the budget of planning', () => {
  const range = (length: number, first = 0): number[] => Array.from({ length }, (_, i) => first + i);
  const cities = (count: number, first = 0): string =>
    `city IN (${range(count, first)
      .map((i) => `'c${i}'`)
      .join()})`;
  const ages = (count: number): string => `age IN (${range(count).join()})`;
  const elements = range(8).map((i) => `${i} IN age`);

  function createRunner(condition: string): SelectRunner {
    const text = `SELECT _key FROM u WHERE ${condition}`;
    const { statement } = bindQuery(text);
    if (statement.kind !== 'select') throw new Error('a SELECT');
    return new SelectRunner(planSelect(text, statement));
  }

  /** Copies of the index on `(city, age)` in a large keyspace, where each search of an index is cheaper than a scan. */
  function withIndexes(count: number): PlanningContext {
    const index = { ...source.environment.indexes[1], statistics: UNKNOWN };
    return { rows: UNKNOWN, indexes: range(count).map((i) => ({ ...index, id: index.id + i })) };
  }

  function findUnion(runner: SelectRunner, indexCount: number): UnionPath {
    return runner.listAccessPaths(withIndexes(indexCount)).find((path) => path.kind === 'union')!;
  }

  it.each([
    ['elements after a long list', [cities(1000), ...elements].join(' AND ')],
    [
      'lists of elements',
      range(8)
        .map((i) => `ANY x IN city SATISFIES x IN (${range(300, i).join()}) END`)
        .join(' AND '),
    ],
    ['long values', `${cities(1000)} AND age = '${'x'.repeat(2000)}'`],
  ])('bounds the intervals of %s', (_, condition) => {
    const paths = createRunner(condition).listAccessPaths(withIndexes(32));
    const spans = paths.flatMap((path) => (path.kind === 'index' ? path.spans : []));
    expect(spans.length).toBeGreaterThan(SPANS_MAX);
    // The path that spends the budget is completed.
    expect(spans.length).toBeLessThan(PLANNED_SPANS_MAX + 2 * SPANS_MAX);
    expect(paths.filter((path) => path.kind === 'index').at(-1)?.index.id).toBeLessThan(31);
  });

  it('lets a hundred branches search all fields of an index', () => {
    const runner = createRunner(
      range(100)
        .map((i) => `${cities(1, i)} AND ${ages(40)}`)
        .join(' OR '),
    );
    const spans = findUnion(runner, 4).branches.map(({ path }) => path.kind === 'index' && path.spans.length);
    expect(spans).toEqual(range(100).map(() => 40));
  });

  it('leaves a scan to the branches beyond it, and the pages still have each row once', async () => {
    const runner = createRunner(
      range(8)
        .map((i) => `${cities(5, 35 - 5 * i)} AND ${ages(60)}`)
        .join(' OR '),
    );
    const union = findUnion(runner, 32);
    expect(union.branches.map(({ path }) => path.kind)).toEqual([
      ...range(5).map(() => 'index'),
      'keys',
      'keys',
      'keys',
    ]);
    const request = { after: undefined, rowsMax: 1000, readsMax: 2000, readBytesMax: 1_000_000 };
    const keys: string[] = [];
    let resume: ResumePoint | undefined;
    do {
      const page = await runner.runBy(union, source, { ...request, resume });
      keys.push(...page.rows.map((row) => (JSON.parse(row.text) as { _key: string })._key));
      ({ resume } = page);
    } while (resume !== undefined);
    const young = range(5000).filter((i) => i % 90 < 60);
    expect(keys).toEqual(young.map((i) => `${'abcd'[i % 4]}/${i}`).sort());
  });
});
