import { utf8 } from '@holdfast/io';
import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { IndexFields } from './definition.ts';
import { EntryMaker } from './entries.ts';
import { FieldReader } from './field-reader.ts';
import { IndexedPaths } from './indexed-document.ts';
import { OrderedWriter } from './ordered-writer.ts';
import { UniqueValues } from './unique-values.ts';

const KEY = utf8('row');

/** The entries and the unique values of a document in each index. */
function encode(indexes: readonly IndexFields[], bytes: Uint8Array, paths?: IndexedPaths): unknown {
  const document = paths?.open(bytes) ?? bytes;
  return indexes.map((fields) => [
    new EntryMaker({ fields }, paths).buildEntries(KEY, document, false),
    new UniqueValues({ fields }, paths).of(document),
  ]);
}

it('gives indexes that share a document what each would compute alone', async () => {
  const long = fc.string().map((text) => text.padEnd(1100, 'x'));
  const value = fc.oneof(
    fc.jsonValue({ maxDepth: 2 }),
    long,
    fc.array(fc.oneof(long, fc.nat()), { maxLength: 3 }),
  );
  const document = fc.record({ a: value, b: fc.record({ a: value }), c: value }, { requiredKeys: [] });
  const field = fc.record({
    path: fc.constantFrom(['a'], ['a', 0], ['b'], ['b', 'a'], ['c']),
    descending: fc.boolean(),
  });
  const index = fc.uniqueArray(field, { minLength: 1, maxLength: 3, selector: ({ path }) => path.join() });
  await fc.assert(
    fc.property(fc.array(index, { maxLength: 4 }), document, (indexes, json) => {
      const bytes = utf8(JSON.stringify(json));
      expect(encode(indexes, bytes, new IndexedPaths(indexes.map((fields) => ({ fields }))))).toEqual(
        encode(indexes, bytes),
      );
    }),
  );
});

it('scans a document once, and encodes a large field once in each form, for any number of indexes', () => {
  const indexes = Array.from({ length: 32 }, (_, i) => [
    { path: ['large'], descending: i % 2 === 0 },
    { path: [`missing${i}`], descending: false },
  ]).flatMap((fields) => [fields, fields.slice(0, 1)]);
  const scans = vi.spyOn(FieldReader.prototype, 'read');
  const encodings = vi.spyOn(OrderedWriter.prototype, 'value');
  onTestFinished(() => void vi.restoreAllMocks());
  encode(
    indexes,
    utf8(JSON.stringify({ large: ['x'.repeat(5000)] })),
    new IndexedPaths(indexes.map((fields) => ({ fields }))),
  );
  expect(scans).toHaveBeenCalledTimes(1);
  // As a whole, as an element, and as a unique value.
  expect(encodings).toHaveBeenCalledTimes(3);
});
