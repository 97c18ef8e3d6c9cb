import { Prng, randomInteger, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import { VALUE_BYTES_MAX } from '@holdfast/wire';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ITEMS } from '../../testing/arbitraries.ts';
import { ITEM_BYTES_MAX } from '../limits.ts';
import { isSameItem, type Item, readItem, sizeOfItem } from './attribute-value.ts';
import { decodeItem, encodeItem } from './document.ts';

it('returns every item unchanged, also when it is packed', async () => {
  await fc.assert(
    fc.property(ITEMS, fc.constantFrom(0, VALUE_BYTES_MAX), (item, bytesMax) =>
      isSameItem(item, decodeItem(encodeItem(item, bytesMax)) as Item),
    ),
    { numRuns: scaled(500) },
  );
});

it('writes plain JSON, with all digits', () => {
  const item = readItem({
    a: { N: '12345678901234567890.123456789012345678' },
    b: { N: '1E+125' },
    c: { SS: ['x'] },
    d: { B: 'AP8=' },
  });
  expect(Buffer.from(encodeItem(item)).toString()).toBe(
    '{"a":12345678901234567890.123456789012345678,"b":1e125,"c":{"$set":["x"]},"d":{"$hex":"00ff"}}',
  );
});

it.each([
  ['{"$set":[]}', { M: { $set: { L: [] } } }],
  ['{"$set":[1,1.0]}', { M: { $set: { L: [{ N: '1' }, { N: '1' }] } } }],
  ['{"$set":[1,"a"]}', { M: { $set: { L: [{ N: '1' }, { S: 'a' }] } } }],
  ['{"$hex":"0F"}', { M: { $hex: { S: '0F' } } }],
  ['1e400', { N: '1e400' }],
  ['-0.50e1', { N: '-5' }],
])('reads %s, which another protocol has written', (json, value) => {
  expect(decodeItem(utf8(`{"a":${json}}`))).toEqual({ a: value });
});

const random = new Prng(1);
it.each([
  [
    'control characters',
    { S: Array.from({ length: 409_000 }, () => String.fromCharCode(randomInteger(random, 0, 31))).join('') },
  ],
  ['empty binary values', { L: Array.from({ length: 100_000 }, () => ({ B: '' })) }],
])('packs an item of %s into a row, and keeps the other attributes plain', FULL_SCALE_ONLY, (_, large) => {
  const item = readItem({ id: { S: '\0' }, other: { S: 'plain' }, large });
  expect(sizeOfItem(item)).toBeLessThan(ITEM_BYTES_MAX);
  const bytes = encodeItem(item);
  expect(bytes.length).toBeLessThan(VALUE_BYTES_MAX);
  expect(JSON.parse(Buffer.from(bytes).toString())).toMatchObject({
    id: '\0',
    other: 'plain',
    large: { $packed: expect.any(String) as string },
  });
  expect(isSameItem(item, decodeItem(bytes) as Item)).toBe(true);
});

it('keeps the packed members of a map into which another protocol has patched', () => {
  const body = { S: '\u0001'.repeat(5000) };
  const item = { v: { M: { body, inner: { M: { a: { N: '1' }, b: { N: '1' } } } } } };
  const { v } = JSON.parse(Buffer.from(encodeItem(item, 1000)).toString()) as { v: object };
  expect(Object.keys(v)).toEqual(['$packed']);
  const patched = decodeItem(Buffer.from(JSON.stringify({ v: { ...v, inner: { b: 2 } } })));
  expect(patched).toEqual({ v: { M: { body, inner: { M: { a: { N: '1' }, b: { N: '2' } } } } } });
  const own = { v: { M: { $packed: { S: Object.values(v)[0] as string }, n: { N: '1' } } } };
  expect(decodeItem(encodeItem(own))).toEqual(own);
});
