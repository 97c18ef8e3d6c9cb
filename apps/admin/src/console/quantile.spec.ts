import { Latencies, Prng, randomFraction } from '@holdfast/io';
import { expect, it } from 'vitest';
import { quantile, since, together } from './quantile.ts';

it('is close to the sorted truth', () => {
  const random = new Prng(1);
  const latencies = new Latencies();
  const all = Array.from({ length: 10_000 }, () => 0.3 * Math.exp(4 * randomFraction(random)));
  for (const ms of all) latencies.add(ms);
  all.sort((a, b) => a - b);
  for (const q of [0.5, 0.99, 0.999]) {
    const truth = all[Math.floor(q * all.length)] ?? 0;
    const found = quantile(latencies.buckets(), q) ?? 0;
    expect(Math.abs(found / truth - 1)).toBeLessThan(0.2);
  }
  expect(quantile([], 0.5)).toBeNull();
});

it('sees only what is new, and all of it after a restart', () => {
  const before = [
    [1, 5],
    [4, 1],
  ] as const;
  expect(
    since(before, [
      [1, 5],
      [2, 3],
      [4, 2],
    ]),
  ).toEqual([
    [2, 3],
    [4, 1],
  ]);
  expect(since(before, [[1, 2]])).toEqual([[1, 2]]);
  expect(since([], before)).toEqual(before);
});

it('adds up what several nodes have measured', () => {
  expect(
    together([
      [
        [1, 5],
        [4, 1],
      ],
      [
        [2, 1],
        [4, 1],
      ],
    ]),
  ).toEqual([
    [1, 5],
    [2, 1],
    [4, 2],
  ]);
});
