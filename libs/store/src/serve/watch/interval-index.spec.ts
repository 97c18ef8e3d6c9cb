import { compareBytes, type KeyInterval } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { IntervalIndex } from './interval-index.ts';

const key = fc.uint8Array({ maxLength: 3, max: 3 });
const interval = fc.record({ start: key, end: key });
const step = fc.oneof(
  fc.record({ kind: fc.constant('add' as const), interval }),
  fc.record({ kind: fc.constant('delete' as const), which: fc.nat() }),
  fc.record({ kind: fc.constant('stab' as const), key }),
);

describe('IntervalIndex', () => {
  it('finds the same intervals as a linear search', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const index = new IntervalIndex<KeyInterval>();
        const all: KeyInterval[] = [];
        for (const one of steps) {
          if (one.kind === 'add') {
            all.push(one.interval);
            index.add(one.interval);
          } else if (one.kind === 'delete') {
            const [gone] = all.splice(one.which % Math.max(1, all.length), 1);
            if (gone !== undefined) index.delete(gone);
          } else {
            const found = new Set<KeyInterval>();
            index.stab(one.key, (item) => found.add(item));
            const wanted = all.filter(
              ({ start, end }) => compareBytes(start, one.key) <= 0 && compareBytes(one.key, end) < 0,
            );
            expect(found).toEqual(new Set(wanted));
          }
        }
      }),
      { numRuns: 300 },
    );
  });

  it(
    'compares few of the bytes that many intervals share, whenever one comes or goes',
    FULL_SCALE_ONLY,
    () => {
      const index = new IntervalIndex<KeyInterval>();
      let looked = 0;
      /** A key with a long beginning that all have, which counts how often it is compared. */
      const counted = (number: number): Uint8Array => {
        const bytes = new Uint8Array(4);
        new DataView(bytes.buffer).setUint32(0, number);
        return new Proxy(bytes, {
          get: (target, name) => {
            if (name === '0') looked++;
            const value: unknown = Reflect.get(target, name, target);
            return value;
          },
        });
      };
      const many = Array.from({ length: 4096 }, (_, i) => ({ start: counted(i), end: counted(i + 1) }));
      for (const one of many) index.add(one);
      looked = 0;
      for (const one of many.slice(0, 100)) {
        index.delete(one);
        index.add(one);
        index.stab(one.start, () => undefined);
      }
      // Sorting them anew for each would take a hundred thousand comparisons each time.
      expect(looked / 100).toBeLessThan(500);
    },
  );
});
