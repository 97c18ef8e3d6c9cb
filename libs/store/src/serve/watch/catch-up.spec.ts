import { EMPTY_BYTES } from '@holdfast/io';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../../base/stored-value.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { readPiece } from './catch-up.ts';

const [FIRST, SECOND, THIRD] = [10, 20, 30];

it('begins behind the revision at which the watch was, and ends with the head', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  const key = dataKey(1, Uint8Array.of(1));
  for (const revision of [FIRST, SECOND, THIRD]) {
    const batch = new WriteBatch();
    batch.put(key, revision, encodeStoredValue(EMPTY_BYTES, EMPTY_BYTES, 0));
    tree.apply(batch);
  }
  const world = { iterator: tree.iterator.bind(tree), pause: () => Promise.resolve(true) };
  const interval = { start: dataKey(1, EMPTY_BYTES), end: dataKey(2, EMPTY_BYTES) };
  const told = async (after: number, head: number): Promise<readonly number[]> =>
    (await readPiece(world, interval, after, head, 1024))?.changes.map(({ revision }) => revision) ?? [];
  expect(await told(FIRST, THIRD)).toEqual([SECOND, THIRD]);
  expect(await told(FIRST - 1, SECOND)).toEqual([FIRST, SECOND]);
});
