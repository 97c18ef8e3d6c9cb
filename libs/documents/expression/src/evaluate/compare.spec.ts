import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { toOrderedBytes } from '../value/value.ts';
import { compareOrdered, compareValues } from './compare.ts';

it('orders texts like their ordered forms, also where UTF-16 and UTF-8 disagree', async () => {
  const unit = fc.constantFrom('\0', 'a', 'b', 'é', '\ud7ff', '\ud83d', '\ude00', '\ue000', '\uffff');
  const text = fc.string({ unit, maxLength: 3 });
  await fc.assert(
    fc.property(text, text, text, fc.constantFrom('<', '<=', '>', '>='), (prefix, left, right, operator) => {
      const [a, b] = [prefix + left, prefix + right];
      const expected = compareOrdered(operator, toOrderedBytes(a, 'binary'), toOrderedBytes(b, 'binary'));
      expect(compareValues(operator, a, b)).toBe(expected);
    }),
    { numRuns: 2000 },
  );
});
