import { utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { WriteBatch } from '../memtable/write-batch.ts';
import { Tree } from '../tree/tree.ts';

const options = { memtableBytes: 16_384, tableBytes: 4_096, levelBaseBytes: 16_384, blockBytes: 256 };
const open = (disk: SimDisk): Promise<Tree> => Tree.open({ disk, directory: '/t', options });
const VALUE = utf8('v'.repeat(100));
const toKey = (i: number): Uint8Array => utf8(`m${String(i).padStart(5, '0')}`);

/** Each batch also writes a key on each side of its rows, as the records of a node do. */
async function load(tree: Tree, batches: number, isMarked: boolean): Promise<void> {
  for (let at = 0; at < batches; at++) {
    const batch = new WriteBatch();
    for (let i = 20 * at; i < 20 * at + 20; i++) batch.put(toKey(i), 10 + at, VALUE);
    if (isMarked) batch.markLoaded();
    for (const key of ['a', 'z']) batch.put(utf8(key), 10 + at, utf8(''));
    tree.apply(batch);
    await tree.writable();
    await tree.compactionIdle();
  }
  await tree.flush();
  await tree.compactionIdle();
}

it('writes loaded puts about once, although other tables reach over their keys', async () => {
  const rewritten = async (isMarked: boolean): Promise<number> => {
    const tree = await open(new SimDisk({ seed: 1 }));
    await load(tree, 600, isMarked);
    const { compaction, flushedBytes } = tree.stats();
    expect(await Array.fromAsync(tree.scan())).toHaveLength(12_002);
    return compaction.bytesWritten / flushedBytes;
  };
  expect(await rewritten(false)).toBeGreaterThan(1);
  expect(await rewritten(true)).toBeLessThan(0.3);
});

it('keeps a deletion from the same memtable above the loaded put, also after a restart', async () => {
  const disk = new SimDisk({ seed: 1 });
  let tree = await open(disk);
  const batch = new WriteBatch();
  for (let i = 0; i < 80; i++) batch.put(toKey(i), 10, VALUE);
  batch.markLoaded();
  batch.delete(toKey(7), 11);
  tree.apply(batch);
  tree.setHorizon(11);
  await tree.flush();
  await tree.compactionIdle();
  expect(tree.stats().levels.at(-1)?.tables).toBeGreaterThan(0);
  await tree.close();
  tree = await open(disk);
  expect(await tree.get(toKey(7))).toBeUndefined();
  await tree.compactRange();
  expect(await Array.fromAsync(tree.scan())).toHaveLength(79);
});
