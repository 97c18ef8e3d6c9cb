import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ClosedKeyspaces } from './closed-keyspaces.ts';

it('holds what a set holds, in any order, and after it was written down', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.integer({ min: 2, max: 40 })), (ids) => {
      let closed = ClosedKeyspaces.NONE;
      const model = new Set<number>();
      for (const id of ids) {
        closed = closed.with(id);
        model.add(id);
        for (let asked = 0; asked <= 42; asked++) expect(closed.has(asked)).toBe(model.has(asked));
      }
      const read = ClosedKeyspaces.parse(closed.toString());
      for (let asked = 0; asked <= 42; asked++) expect(read.has(asked)).toBe(model.has(asked));
      expect(read.toString()).toBe(closed.toString());
    }),
  );
});

it('takes space only for the keyspaces that exist, however many were deleted', () => {
  const living = new Set([7, 1000, 1001, 4321]);
  let closed = ClosedKeyspaces.NONE;
  for (let id = 2; id < 5000; id++) if (!living.has(id)) closed = closed.with(id);
  expect(closed.toString()).toBe('2-6,8-999,1002-4320,4322-4999');
});
