import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { countedKey, runPart } from '../../testing/stress-parts.ts';
import { allocateCountMap, SharedCountMap } from './shared-count-map.ts';

describe('SharedCountMap', () => {
  it('agrees with a Map, for all keys and beyond 32 bits', async () => {
    const key = fc.oneof(fc.nat({ max: 20 }), fc.maxSafeNat(), fc.constant(Number.MAX_SAFE_INTEGER));
    const addition = fc.tuple(key, fc.nat({ max: 2 ** 31 - 1 }));
    await fc.assert(
      fc.property(fc.array(addition, { maxLength: 100 }), (additions) => {
        const map = new SharedCountMap(allocateCountMap(100));
        const model = new Map<number, number>();
        for (const [added, amount] of additions) {
          expect(map.add(added, amount)).toBe(true);
          model.set(added, (model.get(added) ?? 0) + amount);
        }
        expect(new Map(map)).toEqual(model);
      }),
    );
  });

  it('rejects new keys when it is full, and goes on counting the others', () => {
    const map = new SharedCountMap(allocateCountMap(12));
    for (let key = 0; key < 12; key++) expect(map.add(key, 1)).toBe(true);
    expect(map.add(12, 1)).toBe(false);
    expect(map.add(3, 1)).toBe(true);
    expect([...map].reduce((sum, [, count]) => sum + count, 0)).toBe(13);
    expect(() => map.add(2 ** 53, 1)).toThrow(/integer/);
    expect(() => map.add(1, 2 ** 31)).toThrow(/grows/);
  });

  it('gives every key one slot and loses nothing while threads add new keys', FULL_SCALE_ONLY, async () => {
    const [threads, keys, rounds] = [3, 3_000, 60_000];
    const memory = allocateCountMap(keys);
    await Promise.all(
      Array.from({ length: threads }, () => runPart({ kind: 'count-map', memory, rounds, keys })),
    );
    const counts = new Map(new SharedCountMap(memory));
    expect(counts.size).toBe(keys);
    const each = (threads * rounds * 2 ** 30) / keys;
    for (let i = 0; i < keys; i++) expect(counts.get(countedKey(i))).toBe(each);
  });
});
