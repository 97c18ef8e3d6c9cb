import { utf8 } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { decodeKeyspaceId, decodeUserKey } from '../base/tree-keys.ts';
import { KeySample, SAMPLE_KEY_BYTES_MAX } from './key-sample.ts';

const KEYS_MAX = 64;

function sampled(keys: Iterable<string>, seed = 1): readonly string[] {
  const sample = new KeySample(seed);
  sample.drain(KEYS_MAX);
  for (const key of keys) if (sample.isNext()) sample.take(7, utf8(key));
  return sample.drain().map((key) => new TextDecoder().decode(decodeUserKey(key)));
}

describe('a sample of keys', () => {
  it('has all of a few, with their keyspace', () => {
    expect(sampled(['a', 'b', 'a'])).toEqual(['a', 'b', 'a']);
    const sample = new KeySample(1);
    if (sample.isNext()) sample.take(7, utf8('a'));
    expect(sample.drain().map((key) => decodeKeyspaceId(key))).toEqual([7]);
    expect(sample.drain()).toEqual([]);
  });

  it('stays small, and takes early and late operations alike', () => {
    const numbers = sampled(Array.from({ length: 100_000 }, (_, i) => String(i))).map(Number);
    expect(numbers.length).toBeGreaterThanOrEqual(KEYS_MAX / 4);
    expect(numbers.length).toBeLessThan(KEYS_MAX);
    const early = numbers.filter((number) => number < 50_000).length;
    expect(early / numbers.length).toBeGreaterThan(0.3);
    expect(early / numbers.length).toBeLessThan(0.7);
  });

  it('does not follow a rhythm of the operations', () => {
    const share = (seed: number): number => {
      const found = sampled(
        Array.from({ length: 4096 }, (_, i) => (i % 2 === 0 ? 'even' : 'odd')),
        seed,
      );
      return found.filter((key) => key === 'odd').length / found.length;
    };
    const shares = Array.from({ length: 32 }, (_, seed) => share(seed));
    expect(shares.reduce((sum, one) => sum + one, 0) / shares.length).toBeCloseTo(0.5, 1);
  });

  it('keeps the beginning of long keys', () => {
    const [key] = sampled(['x'.repeat(4000)]);
    expect(key.length).toBeLessThanOrEqual(SAMPLE_KEY_BYTES_MAX);
    expect(key).toMatch(/^x{50,}$/);
  });
});
