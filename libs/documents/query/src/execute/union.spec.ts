import { parsePath } from '@holdfast/index';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, runQuery } from '../../testing/run-query.ts';

it('counts a row once that lies in the index bounds of one branch of an OR and satisfies only a later one', async () => {
  const others = Array.from({ length: 400 }, (_, i) => makeRow(`other-${i}`, { a: 10 + i, c: 10 + i }));
  const indexes = ['a', 'c'].map((path) => [{ path: parsePath(path), descending: false }]);
  const source = new MemorySource([makeRow('row', { a: 1, b: 0, c: 2 }), ...others], indexes);
  const query = 'SELECT COUNT(*) AS n FROM k WHERE (a = 1 AND b = 5) OR c = 2';
  expect(await runQuery(query, [source])).toEqual(['{"n":1}']);
});
