import { decodeUtf8, utf8 } from '@holdfast/io';
import { STORED_ROWS_BYTES_TARGET, StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../format/stored-value.ts';
import { changedRows } from './changed-rows.ts';
import type { ExportedBlock } from './exported-block.ts';

const ROW_REVISION = 5;
const BACKUP_REVISION = 9;

type Row = readonly [key: string, value: string];

/** Divides the rows into blocks. Like a listing, it ends with an empty one. */
async function* toBlocks(rows: readonly Row[], blockRows: number): AsyncGenerator<ExportedBlock> {
  for (let at = 0; at < rows.length + blockRows; at += blockRows) {
    const block = new StoredRowsBuilder(64);
    for (const [key, text] of rows.slice(at, at + blockRows)) {
      const value = encodeStoredValue({ contentType: utf8(''), value: utf8(text), expiresAtMs: 0 });
      block.add(utf8(key), value, ROW_REVISION);
    }
    yield { rows: block.bytes, count: block.count, next: undefined };
  }
}

function compare(
  before: readonly Row[],
  now: readonly Row[],
  blockRows: number,
  from?: string,
): AsyncGenerator<ExportedBlock> {
  const base = async function* (): AsyncGenerator<Uint8Array> {
    for await (const { rows } of toBlocks(before, blockRows)) yield rows;
  };
  const rest = now.filter(([key]) => key >= (from ?? ''));
  const start = from === undefined ? undefined : utf8(from);
  return changedRows(toBlocks(rest, blockRows), base(), start, BACKUP_REVISION);
}

/** `+key` for a value, and `-key` for a deletion. */
function listChanges({ rows, count }: ExportedBlock): string[] {
  const changes: string[] = [];
  for (const row = new StoredRowsReader(rows); row.next();) {
    expect(row.revision).toBe(row.isValue ? ROW_REVISION : BACKUP_REVISION);
    changes.push(`${row.isValue ? '+' : '-'}${decodeUtf8(row.key)}`);
  }
  expect(changes).toHaveLength(count);
  return changes;
}

it('has exactly the added, changed and deleted keys, wherever they are among the others', async () => {
  const fates = [
    { before: 'old', now: 'old', sign: undefined },
    { before: 'old', now: 'new', sign: '+' },
    { before: undefined, now: 'new', sign: '+' },
    { before: 'old', now: undefined, sign: '-' },
  ];
  for (let n = 0; n < fates.length ** 3; n++) {
    const keys = ['a', 'b', 'c'].map((key, i) => ({ key, ...fates[(n >> (2 * i)) & 3] }));
    const [before, now] = (['before', 'now'] as const).map((when) =>
      keys.flatMap(({ key, [when]: value }): Row[] => (value === undefined ? [] : [[key, value]])),
    );
    for (const from of [undefined, 'b']) {
      const blocks = await Array.fromAsync(compare(before, now, 1 + (n % 3), from));
      const changed = keys.filter(({ key, sign }) => sign !== undefined && key >= (from ?? ''));
      expect(blocks.flatMap(listChanges)).toEqual(changed.map(({ key, sign }) => `${sign}${key}`));
    }
  }
});

it.each([
  ['after the last key', 1],
  ['of all keys', 0],
])('continues the deletions %s in the next block, or in the next part', async (_, keptRows) => {
  const keyBytes = 4000;
  const length = Math.ceil((1.2 * STORED_ROWS_BYTES_TARGET) / keyBytes);
  const before = Array.from({ length }, (_, i): Row => [String(1000 + i).padEnd(keyBytes), 'old']);
  const now = before.slice(0, keptRows);
  const listShort = (blocks: readonly ExportedBlock[]) =>
    blocks.flatMap(listChanges).map((change) => change.trimEnd());
  const deletions = before.slice(keptRows).map(([key]) => `-${key.trimEnd()}`);

  const blocks = await Array.fromAsync(compare(before, now, 50));
  expect(listShort(blocks)).toEqual(deletions);
  expect(blocks.map(({ next }) => next !== undefined)).toEqual([true, false]);
  const nextPart = await Array.fromAsync(compare(before, now, 50, decodeUtf8(blocks[0].next!.key)));
  expect(listShort([blocks[0], ...nextPart])).toEqual(deletions);
});
