import { Prng, randomInteger, randomPick } from '@holdfast/io';
import { expect, it } from 'vitest';
import { addToCounter, COUNTER_MAX, sumCounter } from './counter-values.ts';
import {
  clearDotted,
  decodeDotted,
  type DottedValues,
  encodeDotted,
  latestRevision,
  mergeDotted,
  NO_VALUES,
} from './dotted-values.ts';

const PLACES = 32;

it('increments of all replicas add up, in whatever order and however often their states are merged', () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = new Prng(seed);
    const replicas: DottedValues[] = [NO_VALUES, NO_VALUES, NO_VALUES];
    let sum = 0;
    for (let step = 1; step <= 60; step++) {
      const place = randomInteger(random, 0, 2);
      if (randomInteger(random, 0, 2) === 0) {
        replicas[place] = mergeDotted(replicas[place]!, randomPick(random, replicas), PLACES);
        continue;
      }
      const delta = randomInteger(random, 0, 20) - 5;
      replicas[place] = addToCounter(replicas[place]!, step * PLACES + place, delta, PLACES)!;
      sum += delta;
    }
    const [a, b, c] = replicas.map((state) => decodeDotted(encodeDotted(state))!);
    const all = mergeDotted(mergeDotted(a!, b!, PLACES), c!, PLACES);
    expect(sumCounter(all), `seed ${seed}`).toBe(sum);
    const other = mergeDotted(c!, mergeDotted(all, mergeDotted(b!, a!, PLACES), PLACES), PLACES);
    expect(encodeDotted(other)).toEqual(encodeDotted(all));
  }
});

it('a deletion removes what its replica has, and no increment that it does not have', () => {
  const one = addToCounter(NO_VALUES, 1 * PLACES, 5, PLACES)!;
  const two = addToCounter(one, 2 * PLACES + 1, 7, PLACES)!;
  const cleared = clearDotted(one, 3 * PLACES + 2, PLACES);
  const merged = mergeDotted(two, cleared, PLACES);
  expect(sumCounter(merged)).toBe(7);
  expect(latestRevision(merged)).toBe(3 * PLACES + 2);
  expect(sumCounter(mergeDotted(merged, one, PLACES))).toBe(7);
});

it('a counter stays within its range', () => {
  const full = addToCounter(NO_VALUES, 32, COUNTER_MAX, PLACES)!;
  expect(sumCounter(decodeDotted(encodeDotted(full))!)).toBe(COUNTER_MAX);
  expect(addToCounter(full, 65, 1, PLACES)).toBeUndefined();
  expect(sumCounter(addToCounter(full, 65, -COUNTER_MAX, PLACES)!)).toBe(0);
});
