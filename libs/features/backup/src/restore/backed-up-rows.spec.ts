import type { KeyspaceRecord } from '@holdfast/catalog';
import { decodeUtf8, EMPTY_BYTES, utf8 } from '@holdfast/io';
import { StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { Place } from '../../testing/place.ts';
import type { Manifest } from '../format/manifest.ts';
import type { RowBlock } from '../format/part.ts';
import { encodeStoredValue, readStoredValue } from '../format/stored-value.ts';
import { writePart } from '../format/write-part.ts';
import { type BackedUpRows, selectedRows } from './backed-up-rows.ts';

const KEYSPACE = { id: 7, replication: 'raft' } as KeyspaceRecord;
const { world } = new Place();

/** A version of a row. Without a value, it is a deletion. */
type Version = readonly [key: string, revision: number, value?: string, expiresAtMs?: number];

async function backUp(after: number, revision: number, versions: readonly Version[]): Promise<Manifest> {
  const rows = new StoredRowsBuilder();
  for (const [key, at, value, expiresAtMs = 0] of versions) {
    const stored = { contentType: EMPTY_BYTES, value: utf8(value ?? ''), expiresAtMs };
    rows.add(utf8(key), value === undefined ? undefined : encodeStoredValue(stored), at);
  }
  async function* blocks(): AsyncGenerator<RowBlock> {
    yield await Promise.resolve({ rows: rows.bytes, count: rows.count });
  }
  const part = await writePart(world, `parts/${revision}`, blocks(), undefined);
  return { after, revision, parts: [{ ...part, keyspace: KEYSPACE.id }] } as unknown as Manifest;
}

const chain = [
  await backUp(0, 10, [
    ['a/1', 1, 'old'],
    ['a/2', 2, 'old'],
    ['b/1', 3, 'old'],
  ]),
  await backUp(10, 20, [
    ['a/1', 18, 'newest'],
    ['a/1', 12, 'newer'],
    ['a/2', 14],
    ['c/1', 19, 'brief', 5000],
  ]),
];

it.each<[string, Partial<BackedUpRows>, string]>([
  ['the complete backup', { revision: 10 }, 'a/1=old a/2=old b/1=old'],
  ['an increment', {}, 'a/1=newest b/1=old c/1=brief'],
  ['a moment before a deletion', { revision: 13 }, 'a/1=newer a/2=old b/1=old'],
  ['the moment of a deletion', { revision: 14 }, 'a/1=newer b/1=old'],
  ['a prefix at the start of a block', { revision: 10, prefix: utf8('a/') }, 'a/1=old a/2=old'],
  ['a prefix inside a block', { prefix: utf8('b/') }, 'b/1=old'],
  ['a row that has expired since', { nowMs: 5000 }, 'a/1=newest b/1=old'],
])('selects the rows for a restore of %s', async (_, options, expected) => {
  const selection = { chain, revision: 20, keyspace: KEYSPACE, prefix: EMPTY_BYTES, nowMs: 0, ...options };
  const found: string[] = [];
  for await (const block of selectedRows(world, selection, undefined))
    for (const row = new StoredRowsReader(block, true); row.next();)
      found.push(`${decodeUtf8(row.key)}=${decodeUtf8(readStoredValue(row.value).value)}`);
  expect(found.join(' ')).toBe(expected);
});
