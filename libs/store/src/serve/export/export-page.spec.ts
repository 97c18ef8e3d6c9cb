import { EMPTY_BYTES, rangeId, utf8 } from '@holdfast/io';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { readExportPage, StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../../base/stored-value.ts';
import { encodeRecordKey } from '../../base/tree-keys.ts';
import { exportRecords } from './export-page.ts';

const RANGE = rangeId(2);
const VALID_AT_MS = 1000;
const [ENDED, VALID, UNLIMITED] = [VALID_AT_MS, VALID_AT_MS + 1, 0];

it('leaves out records that end soon, of which one page reads a limited number', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  const batch = new WriteBatch();
  const put = (name: string, endsAtMs: number): void =>
    batch.put(encodeRecordKey(RANGE, utf8(name)), 1, encodeStoredValue(EMPTY_BYTES, EMPTY_BYTES, endsAtMs));
  put('a', VALID);
  for (let i = 0; i < 30_000; i++) put(`call-${i}`, ENDED);
  put('x', UNLIMITED);
  put('y', VALID);
  tree.apply(batch);

  const pages: string[][] = [];
  const versions = { after: 0, revision: 1 };
  for (let next: { key: Uint8Array; below: number } | undefined = { key: EMPTY_BYTES, below: 0 }; next;) {
    const exported = { ...versions, below: next.below };
    const page = readExportPage(
      await exportRecords(new StoredRowsBuilder(), tree, RANGE, next.key, exported, VALID_AT_MS),
    );
    const names: string[] = [];
    for (const rows = new StoredRowsReader(page.rows); rows.next();)
      names.push(new TextDecoder().decode(rows.key));
    pages.push(names);
    next = page.resume && { key: page.resume.key.slice(), below: page.resume.below };
  }
  expect(pages).toEqual([['a'], ['x', 'y']]);
  await tree.close();
});
