import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { Prng, randomInteger } from './random.ts';
import { TransientMap } from './transient-map.ts';
import { TransientSet } from './transient-set.ts';

it('has the entries of a Map in the same order, over many renewals', () => {
  const random = new Prng(1);
  const [map, model] = [new TransientMap<number, number>(), new Map<number, number>()];
  for (let step = 0; step < scaled(3000); step++) {
    const key = randomInteger(random, 0, 20);
    if (randomInteger(random, 0, 1) === 0) expect(map.delete(key)).toBe(model.delete(key));
    else for (const one of [map, model]) one.set(key, step);
    expect([...map]).toEqual([...model]);
    expect([map.size, map.has(key), map.get(key)]).toEqual([model.size, model.has(key), model.get(key)]);
  }
});

it('skips elements that are deleted during an iteration, also after a renewal', () => {
  const set = new TransientSet<number>();
  for (let i = 0; i < 200; i++) set.add(i);
  const seen: number[] = [];
  for (const element of set) {
    seen.push(element);
    set.delete(element);
    set.delete(element + 1);
  }
  expect(seen).toEqual(Array.from({ length: 100 }, (_, i) => 2 * i));
  expect(set.size).toBe(0);
});
