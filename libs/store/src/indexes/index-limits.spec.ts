import { type KeyspaceId, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { entryRowsMax, indexBytesOf, TRANSACTION_INDEX_BYTES_MAX } from './index-limits.ts';
import { decodeFields, newIndex, type RangeIndex } from './range-index.ts';

const indexesOf = (keyspace: number, count: number): readonly RangeIndex[] =>
  Array.from({ length: count }, (_, id) =>
    newIndex(keyspace, { id, name: `i${id}`, fields: decodeFields(['+a']) }),
  );

it('allows fewer rows in a log entry the more indexes they have', () => {
  const indexes = [...indexesOf(7, 32), ...indexesOf(8, 2)];
  expect([undefined, 7, 8, 9].map((keyspace) => entryRowsMax(indexes, keyspace))).toEqual([
    32,
    32,
    512,
    Infinity,
  ]);
  expect(entryRowsMax(indexes.map((index) => ({ ...index, state: 'dropping' })))).toBe(Infinity);
});

it.each([
  ['small rows', 1100, 7, 10, '{"a":[1,2]}', true],
  ['the largest rows', 4, 8, 10, `{"a":["${'x'.repeat(1_000_000)}"]}`, true],
  ['long keys with arrays', 520, 2, 4096, '{"a":[1,2]}', false],
  ['deletions in many indexes', 1100, 32, 10, '', false],
])('estimates a transaction of %s', (_, rows, indexes, keyBytes, text, fits) => {
  const write = { keyspace: 7 as KeyspaceId, key: new Uint8Array(keyBytes), value: utf8(text) };
  const writes = Array.from({ length: rows }, () => write);
  expect(indexBytesOf(indexesOf(7, indexes), writes) <= TRANSACTION_INDEX_BYTES_MAX).toBe(fits);
  expect(indexBytesOf(indexesOf(8, indexes), writes)).toBe(0);
});
