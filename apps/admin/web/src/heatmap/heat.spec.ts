import { expect, it } from 'vitest';
import { consistencyStrength } from './heat-strength.ts';
import { namedRows } from './named-rows.ts';

const map = (sums: readonly number[]) => ({
  fromMs: 0,
  stepMs: 10_000,
  columns: 1,
  rows: sums.map((_, i) => ({ keyspace: 1, first: String(i), last: String(i) })),
  cells: sums,
});

it('names the busiest rows, and no two that touch', () => {
  expect(namedRows(map([1, 5, 2]))).toEqual([0, 1, 2]);
  const named = namedRows(map(Array.from({ length: 78 }, (_, i) => (i === 40 ? 100 : 1))));
  expect(named).toContain(40);
  for (const [i, row] of named.slice(1).entries()) expect(row - (named[i] ?? 0)).toBeGreaterThanOrEqual(3);
});

it('shows quiet keys beside a hot one', () => {
  expect([consistencyStrength(0, 100), consistencyStrength(100, 100), consistencyStrength(5, 0)]).toEqual([
    0, 1, 0,
  ]);
  expect(consistencyStrength(12, 100)).toBeGreaterThan(0.5);
  expect(consistencyStrength(1, 100)).toBeGreaterThan(0.05);
});
