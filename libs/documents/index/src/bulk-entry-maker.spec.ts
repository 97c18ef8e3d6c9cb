import { concatBytes, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BulkEntryMaker } from './bulk-entry-maker.ts';
import { EntryMaker } from './entries.ts';

const PREFIX = utf8('prefix');

it('creates the entries of an EntryMaker, whatever surrounds the document', async () => {
  const scalar = fc.oneof(
    fc.constantFrom('null', 'true', '-0', '1.50', '1e400', '"\\u0061\\u0000"', '"2026-01-01T00:00:00Z"'),
    fc.oneof(fc.double(), fc.integer(), fc.string({ unit: 'binary' })).map((value) => JSON.stringify(value)),
    fc
      .oneof(fc.integer({ min: 505, max: 515 }), fc.constant(2000))
      .map((length) => `"${'x'.repeat(length)}"`),
  );
  const document = fc.oneof(
    scalar,
    fc.tuple(scalar, scalar).map(([a, c]) => `{"a": ${a},"b":{"c":${c}}}`),
  );
  const field = fc.record({ path: fc.constantFrom(['a'], ['b', 'c'], ['z'], []), descending: fc.boolean() });
  const lists = fc.uniqueArray(field, { minLength: 1, maxLength: 3, selector: ({ path }) => path.join() });
  const rows = fc.array(fc.tuple(fc.uint8Array(), document, fc.boolean(), fc.nat(3000)), { maxLength: 3 });
  await fc.assert(
    fc.property(lists, rows, (fields, some) => {
      const [bulk, general] = [BulkEntryMaker.of({ fields }, PREFIX), new EntryMaker({ fields })];
      for (const [userKey, text, expires, start] of some) {
        const json = utf8(`${'7'.repeat(start)}${text}7`);
        const hasObject = text.startsWith('{') && fields.some(({ path }) => path.length === 0);
        const expected = general
          .buildEntries(userKey, utf8(text), expires)
          .map(({ key, value }) => ({ key: concatBytes([PREFIX, key]), value }));
        expect([bulk?.buildEntry(userKey, json, start, json.length - 1, expires)]).toEqual(
          hasObject ? [undefined] : expected,
        );
      }
    }),
    { numRuns: scaled(500) },
  );
});
