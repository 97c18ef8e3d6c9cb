import { findRowKey } from '@holdfast/schema';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SCALARS } from '../../testing/arbitraries.ts';
import { compareValues, createItem } from './attribute-value.ts';
import { encodeItem } from './document.ts';
import { encodeKey } from './item-key.ts';

it.each(['S', 'N', 'B'] as const)(
  'sorts the keys of a partition like values of type %s, and ranges derive the same ones',
  async (type) => {
    const schema = ['p', 's'].map((name) => ({ name, type }));
    const value = SCALARS[type].map((content) => ({ [type]: content }));
    await fc.assert(
      fc.property(value, value, value, (p, a, b) => {
        const [first, second] = [a, b].map((s) => createItem({ p, s }));
        const key = encodeKey(schema, first);
        expect(Buffer.compare(Buffer.from(key), Buffer.from(encodeKey(schema, second)))).toBe(
          compareValues(a, b),
        );
        expect(findRowKey(schema, encodeItem(first))).toBe(key);
        expect(encodeKey(schema, createItem({ p: a, s: p })) === key).toBe(compareValues(a, p) === 0);
      }),
      { numRuns: 300 },
    );
  },
);

it.each([
  [{ S: 'a/b%' }, { N: '42' }, 'a%2Fb%25/p501.42'],
  [{ N: '-0.015' }, { N: '-42' }, '-0.015/n499.57~'],
  [{ B: 'AP8=' }, { S: 'x/y' }, '00ff/x/y'],
  [{ S: 'k'.repeat(257) }, { N: '0' }, /^k{64}%#[\w-]{43}\/o$/],
])('has the documented form for %j and %j', (p, s, key) => {
  expect(
    encodeKey(
      [
        { name: 'p', type: 'S' },
        { name: 's', type: 'S' },
      ],
      createItem({ p, s }),
    ),
  ).toMatch(key);
});
