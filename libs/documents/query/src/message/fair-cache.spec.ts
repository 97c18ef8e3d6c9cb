import { expect, it } from 'vitest';
import { FairCache } from './fair-cache.ts';

it('evicts the least recently used entry when it has too many', () => {
  const cache = new FairCache<string>({ entriesMax: 2, bytesMax: 100 });
  for (const key of ['a', 'b']) cache.set(0, key, key, 1);
  cache.get(0, 'a');
  cache.set(0, 'c', 'c', 1);
  expect(['a', 'b', 'c'].map((key) => cache.get(0, key))).toEqual(['a', undefined, 'c']);
});

it('takes memory from the tenant that has the most', () => {
  const cache = new FairCache<number>({ entriesMax: 100, bytesMax: 100 });
  cache.set(1, 'own', 1, 40);
  for (let i = 0; i < 10; i++) cache.set(2, `${i}`, i, 30);
  expect([cache.get(1, 'own'), cache.get(2, '7'), cache.get(2, '8')]).toEqual([1, undefined, 8]);
});
