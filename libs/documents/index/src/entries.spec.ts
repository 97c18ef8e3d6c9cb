import { compareBytes, decodeUtf8, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import type { IndexFields } from './definition.ts';
import {
  diffEntries,
  ELEMENT_GROWTH_MAX,
  ELEMENTS_MAX,
  elementSpace,
  EntryMaker,
  EntryValue,
  VALUE_SPACE,
} from './entries.ts';
import { parsePath } from './json-path.ts';
import { OrderedReader } from './ordered-reader.ts';
import { OrderedWriter } from './ordered-writer.ts';

const fieldsOf = (...paths: readonly string[]): IndexFields =>
  paths.map((path) => ({ path: parsePath(path.replace('-', '')), descending: path.startsWith('-') }));

/** An entry as text: its space, its values, and the key of its row. */
function shown(fields: IndexFields, key: Uint8Array): string {
  const reader = new OrderedReader();
  reader.begin(key, 1);
  const values = fields.map(({ descending }) => reader.value(descending) ?? '-');
  return `${key[0]} ${values.join(' ')} ${decodeUtf8(reader.rowKey(fields.at(-1)?.descending ?? false))}`;
}

function entries(fields: IndexFields, document: string, expires = false): readonly string[] {
  return new EntryMaker({ fields })
    .buildEntries(utf8('row'), utf8(document), expires)
    .map(({ key, value }) => `${shown(fields, key)}${value[0] === EntryValue.seeRow ? ' +' : ''}`);
}

describe('the entries of a document', () => {
  it('are one, with all fields in their order', () => {
    expect(entries(fieldsOf('city', '-age'), '{"age":36,"city":"Bern"}')).toEqual(['0 "Bern" 36 row']);
    expect(entries(fieldsOf('city', '-age'), '{"age":null}')).toEqual(['0 - null row']);
    expect(entries(fieldsOf('city'), '5')).toEqual(['0 - row']);
  });

  it('have the place of missing fields for a value that is not JSON', () => {
    expect(entries(fieldsOf('city'), '{"city":"Bern",}')).toEqual(['0 - row']);
  });

  it('send a reader to the row when they are not the whole truth', () => {
    expect(entries(fieldsOf('a'), '{"a":1.0}')).toEqual(['0 1 row +']);
    expect(entries(fieldsOf('a'), '{"a":1}', true)).toEqual(['0 1 row +']);
    expect(entries(fieldsOf('a'), `{"a":"${'x'.repeat(600)}"}`)[0]).toMatch(/ row \+$/);
  });

  it('are one more for each different element of an array, in the place of the array', () => {
    expect(entries(fieldsOf('tags', 'n'), '{"tags":["b","a","b"],"n":7}')).toEqual([
      '0 ["b","a","b"] 7 row +',
      '1 "b" 7 row +',
      '1 "a" 7 row +',
    ]);
  });

  it('add up when two fields hold arrays', () => {
    expect(entries(fieldsOf('a', 'b'), '{"a":[1,2],"b":[3]}').map((entry) => entry.slice(0, 7))).toEqual([
      '0 [1,2]',
      '1 1 [3]',
      '1 2 [3]',
      '2 [1,2]',
    ]);
  });

  it('are limited: an array with more elements is marked', () => {
    const list = Array.from({ length: ELEMENTS_MAX + 5 }, (_, i) => i);
    const made = new EntryMaker({ fields: fieldsOf('a') }).buildEntries(
      utf8('row'),
      utf8(JSON.stringify({ a: list })),
      false,
    );
    expect(made).toHaveLength(2);
    expect(made.at(-1)?.key.subarray(0, 2)).toEqual(Uint8Array.of(elementSpace(0), 1));
  });

  const tags = Array.from({ length: ELEMENTS_MAX }, (_, i) => i);

  it('encode each field once, however many elements another one has', () => {
    const encode = vi.spyOn(OrderedWriter.prototype, 'value');
    const made = entries(fieldsOf('city', 'tags'), JSON.stringify({ city: { a: 1 }, tags }));
    const encoded = encode.mock.calls.length;
    encode.mockRestore();
    expect(made).toHaveLength(1 + ELEMENTS_MAX);
    expect(encoded).toBe(2 + ELEMENTS_MAX);
  });

  it.each([
    ['a long key', 'k'.repeat(4096), { tags }],
    ['a long field', 'k', { city: 'x'.repeat(600), tags }],
    ['another array', 'k', { city: tags, tags }],
  ])('do not repeat %s for each element', (_, key, row) => {
    const document = utf8(JSON.stringify(row));
    const made = new EntryMaker({ fields: fieldsOf('city', 'tags') }).buildEntries(
      utf8(key),
      document,
      false,
    );
    const bytes = made.reduce((sum, entry) => sum + entry.key.length, 0);
    expect(bytes).toBeLessThan(ELEMENT_GROWTH_MAX * (key.length + document.length));
    expect(made.filter((entry) => entry.key[0] === elementSpace(1))).toHaveLength(1);
  });
});

it('puts rows in the order of their values, and then of their keys', async () => {
  const [mixed, reversed] = [fieldsOf('-a', 'b'), fieldsOf('b', '-a')];
  const [maker, reversing] = [new EntryMaker({ fields: mixed }), new EntryMaker({ fields: reversed })];
  const value = fc.option(fc.oneof(fc.integer({ min: -3, max: 3 }), fc.constantFrom('', 'x', 'xy')), {
    nil: undefined,
  });
  const row = fc.record({ key: fc.string({ minLength: 1, maxLength: 3 }), a: value, b: value });
  const rank = (a: number | string | undefined): number =>
    a === undefined ? 0 : typeof a === 'number' ? 1 : 2;
  const compare = (a: number | string | undefined, b: number | string | undefined): number =>
    rank(a) - rank(b) || (a === b ? 0 : a! < b! ? -1 : 1);
  await fc.assert(
    fc.property(row, row, (one, other) => {
      const [x, y] = [one, other].map(
        ({ key, a, b }) => maker.buildEntries(utf8(key), utf8(JSON.stringify({ a, b })), false)[0].key,
      );
      const expected =
        compare(other.a, one.a) || compare(one.b, other.b) || compareBytes(utf8(one.key), utf8(other.key));
      expect(Math.sign(compareBytes(x, y))).toBe(Math.sign(expected));
      expect(x[0]).toBe(VALUE_SPACE);
      const [v, w] = [one, other].map(
        ({ key, a, b }) => reversing.buildEntries(utf8(key), utf8(JSON.stringify({ a, b })), false)[0].key,
      );
      const backwards =
        compare(one.b, other.b) || compare(other.a, one.a) || compareBytes(utf8(other.key), utf8(one.key));
      expect(Math.sign(compareBytes(v, w))).toBe(Math.sign(backwards));
    }),
    { numRuns: scaled(3000) },
  );
});

it('reads numbers and strings out of the index as JavaScript writes them', async () => {
  const maker = new EntryMaker({ fields: fieldsOf('a') });
  const reader = new OrderedReader();
  await fc.assert(
    fc.property(fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.string()), (a) => {
      const json = JSON.stringify({ a });
      const [{ key, value }] = maker.buildEntries(utf8('k'), utf8(json), false);
      reader.begin(key, 1);
      const read = reader.value(false);
      if (value[0] === EntryValue.complete) expect(`{"a":${read}}`).toBe(json);
      if (a !== 0 && key.length < 500) expect(JSON.parse(read ?? '')).toEqual(a);
      expect(key.subarray(reader.position)).toEqual(utf8('k'));
    }),
    { numRuns: scaled(3000) },
  );
});

it('changes only what is not the same any more', () => {
  const fields = fieldsOf('tags');
  const maker = new EntryMaker({ fields });
  const made = (document: string, expires = false): ReturnType<EntryMaker['buildEntries']> =>
    maker.buildEntries(utf8('row'), utf8(document), expires);
  const change = (before: string, after: string): readonly string[] => {
    const { removed, added } = diffEntries(made(before), made(after));
    return [
      ...removed.map((key) => `- ${shown(fields, key)}`),
      ...added.map(({ key }) => `+ ${shown(fields, key)}`),
    ];
  };
  expect(change('{"tags":1}', '{"tags":1,"other":2}')).toEqual([]);
  expect(change('{"tags":1}', '{"tags":2}')).toEqual(['- 0 1 row', '+ 0 2 row']);
  expect(change('{"tags":["a","b"]}', '{"tags":["b","c"]}')).toEqual([
    '- 0 ["a","b"] row',
    '- 1 "a" row',
    '+ 0 ["b","c"] row',
    '+ 1 "c" row',
  ]);
  expect(change('{"tags":1}', 'no JSON')).toEqual(['- 0 1 row', '+ 0 - row']);
  // The same key, but the row expires now.
  expect(diffEntries(made('{"tags":1}'), made('{"tags":1}', true)).added).toHaveLength(1);
});

it('gives a large object the same entry as an element, however little of it fits into the whole array', () => {
  const object = Object.fromEntries(
    Array.from({ length: 2000 }, (_, i) => [String.fromCodePoint(0x7ff - i), 0]),
  );
  const maker = new EntryMaker({ fields: [{ path: parsePath('a'), descending: false }] });
  const findElement = (array: readonly unknown[]): Uint8Array | undefined =>
    maker.buildEntries(utf8('k'), utf8(JSON.stringify({ a: array })), false).at(-1)?.key;
  expect(findElement(['x'.repeat(490), object])).toEqual(findElement([object]));
});
