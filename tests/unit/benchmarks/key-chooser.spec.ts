import { Prng } from '@holdfast/io';
import { expect, it } from 'vitest';
import { KeyChooser } from '../../../tools/bench/harness/load/key-chooser.ts';
import type { Distribution } from '../../../tools/bench/harness/workloads.ts';

const SAMPLES = 100_000;

function shares(chooser: KeyChooser, distribution: Distribution): readonly number[] {
  const counts: number[] = [];
  for (let i = 0; i < SAMPLES; i++) {
    const key = chooser.choose(distribution);
    counts[key] = (counts[key] ?? 0) + 1;
  }
  return counts.map((count) => count / SAMPLES);
}

it('chooses the key of rank r in proportion to 1 / r^0.99', () => {
  const found = shares(new KeyChooser(new Prng(1), 1000, 2000), 'zipfian');
  // The weights of 1,000 ranks add up to 7.729.
  expect(found[0]).toBeCloseTo(1 / 7.729, 2);
  expect(found[9]).toBeCloseTo(10 ** -0.99 / 7.729, 2);
  expect(found).toHaveLength(1000);
});

it('prefers the latest key, but none after an unacknowledged insert', () => {
  const chooser = new KeyChooser(new Prng(1), 10, 12);
  const [first, second] = [chooser.beginInsert(), chooser.beginInsert()];
  expect(() => chooser.beginInsert()).toThrow(RangeError);
  chooser.endInsert(second);
  expect(shares(chooser, 'latest')).toHaveLength(10);
  chooser.endInsert(first);
  const found = shares(chooser, 'latest');
  expect(found[11]).toBeGreaterThan(1.9 * found[10]);
});
