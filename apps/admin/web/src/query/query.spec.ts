import { expect, it } from 'vitest';
import { cellText, parseExact } from './cell-text.ts';
import { changesRows, explained, longestMs } from './plan-step.ts';

it('recognizes statements that change rows', () => {
  for (const statement of [
    'DELETE FROM a WHERE TRUE',
    ' -- all\n update a SET b = 1 WHERE TRUE',
    '/* x */delete from a',
  ]) {
    expect(changesRows(statement)).toBe(true);
  }
  for (const statement of ["SELECT 'delete' FROM a", 'EXPLAIN DELETE FROM a', 'SELECT updated FROM a']) {
    expect(changesRows(statement)).toBe(false);
  }
  expect(explained('SELECT * FROM a')).toBe('EXPLAIN ANALYZE SELECT * FROM a');
  expect(explained('DELETE FROM a WHERE TRUE')).toBe('EXPLAIN DELETE FROM a WHERE TRUE');
  expect(explained('explain SELECT 1 FROM a')).toBe('explain SELECT 1 FROM a');
});

it('shows numbers with all their digits', () => {
  const row = parseExact(
    '{"a":12345678901234567890,"b":[0.5,12345678901234567890],"c":"x","d":42}',
  ) as Record<string, unknown>;
  expect(Object.values(row).map(cellText)).toEqual([
    '12345678901234567890',
    '[0.5,"12345678901234567890"]',
    'x',
    '42',
  ]);
  expect(cellText(undefined)).toBe('');
});

it('finds the step that took longest', () => {
  const actual = { given: 1, rows: 1, entries: 0, bytes: 1, ms: 3 };
  expect(longestMs({ step: 'merge', from: [{ step: 'range 1', actual }, { step: 'range 2' }] })).toBe(3);
});
