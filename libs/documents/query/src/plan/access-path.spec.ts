import { parsePath } from '@holdfast/index';
import { type KeyInterval, utf8 } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { bindQuery, makeRow } from '../../testing/run-query.ts';
import { type ResumePoint, SelectRunner } from '../execute/page.ts';
import { explainPlan, type PlanStep } from './explain.ts';
import { planSelect } from './select-plan.ts';
import { SPANS_MAX } from './single-paths.ts';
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

describe('the branches of an OR', () => {
  const range = (length: number, first = 0): number[] => Array.from({ length }, (_, i) => first + i);
  const cities = (count: number, first = 0): string =>
    `city IN (${range(count, first)
      .map((i) => `'c${i}'`)
      .join()})`;
  const ages = (count: number): string => `age IN (${range(count).join()})`;

  /** The keys that the union of the branches finds over all its pages, and the number of spans of each branch. */
  async function readUnion(branches: readonly string[]): Promise<{ keys: string[]; spans: number[] }> {
    const text = `SELECT _key FROM u WHERE ${branches.join(' OR ')}`;
    const { statement } = bindQuery(text);
    if (statement.kind !== 'select') throw new Error('a SELECT');
    const runner = new SelectRunner(planSelect(text, statement));
    // In a large keyspace, each search of an index is cheaper than a scan.
    const indexes = source.environment.indexes
      .slice(0, 2)
      .map((index) => ({ ...index, statistics: UNKNOWN }));
    const union = runner.listAccessPaths({ rows: UNKNOWN, indexes }).find((path) => path.kind === 'union')!;
    const request = { after: undefined, rowsMax: 1000, readsMax: 2000, readBytesMax: 1_000_000 };
    const keys: string[] = [];
    let resume: ResumePoint | undefined;
    do {
      const page = await runner.runBy(union, source, { ...request, resume });
      keys.push(...page.rows.map((row) => (JSON.parse(row.text) as { _key: string })._key));
      ({ resume } = page);
    } while (resume !== undefined);
    return {
      keys,
      spans: union.branches.flatMap(({ path }) => (path.kind === 'index' ? path.spans.length : [])),
    };
  }

  it('share the spans of an index, and search fewer fields when those are used up', async () => {
    const { keys, spans } = await readUnion(range(40).map((i) => `${cities(5, 5 * i)} AND ${ages(60)}`));
    expect(spans).toEqual([300, 300, 300, ...range(37).map(() => 5)]);
    const young = range(5000).filter((i) => i % 90 < 60);
    expect(keys).toEqual(young.map((i) => `${'abcd'[i % 4]}/${i}`).sort());
  });

  it('have all spans of an index that the others do not search', async () => {
    const emails = `email IN (${range(SPANS_MAX - 10)
      .map((i) => `'${i}'`)
      .join()})`;
    const { spans } = await readUnion([cities(SPANS_MAX - 10, 20), emails]);
    expect(spans).toEqual([SPANS_MAX - 10, SPANS_MAX - 10]);
  });
});
