import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { dataKey } from '../../base/tree-keys.ts';
import { middleKey } from './middle-key.ts';

const ROWS = 4000;
const KEYSPACE = { start: dataKey(2, EMPTY_BYTES), end: dataKey(3, EMPTY_BYTES) };

it.each(['', 'https://www.example.com/catalogue/products/'])(
  'about half of the rows are before the middle when their keys begin with "%s"',
  async (beginning) => {
    const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
    const batch = new WriteBatch();
    const names = Array.from({ length: ROWS }, (_, i) => beginning + String(i).padStart(5, '0'));
    for (const name of [...names, 'a', 'z']) batch.put(dataKey(2, utf8(name)), 1, new Uint8Array(100));
    tree.apply(batch);
    const middle = new TextDecoder().decode(await middleKey(tree, KEYSPACE));
    expect(middle).toContain(beginning);
    expect(Math.abs(Number(middle.slice(-5)) - ROWS / 2)).toBeLessThan(ROWS / 4);
    await tree.close();
  },
);

it('a span with a single key has it as its middle, and an empty one has none', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  expect(await middleKey(tree, KEYSPACE)).toBeUndefined();
  const batch = new WriteBatch();
  const key = dataKey(2, utf8('only'));
  batch.put(key, 1, new Uint8Array(100));
  tree.apply(batch);
  expect(await middleKey(tree, KEYSPACE)).toEqual(key);
  await tree.close();
});
