import { utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { expect, it, onTestFinished, vi } from 'vitest';
import { WriteBatch } from '../memtable/write-batch.ts';
import { TableIndex } from '../table/table-index.ts';
import { Tree } from '../tree/tree.ts';

const options = { memtableBytes: 65_536, blockBytes: 256, tableBytes: 16_384 };
const value = new Uint8Array(100);

async function put(tree: Tree, prefix: string, keys: number, revision: number): Promise<void> {
  const batch = new WriteBatch();
  for (let i = 0; i < keys; i++) {
    batch.clear();
    batch.put(utf8(`${prefix}${String(i).padStart(5, '0')}`), revision + i, value);
    await tree.writable();
    tree.apply(batch);
  }
}

const span = (start: string, end: string) => ({ start: utf8(start), end: utf8(end) });

it('estimates what spans take, in memory and in tables, without reading', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/t', options });
  await put(tree, 'a', 300, 1);
  await put(tree, 'c', 100, 1_000);
  const spans = [span('a', 'b'), span('b', 'c'), span('c', 'd')];
  const check = (): void => {
    const [a = 0, b = 0, c = 0] = tree.spanBytes(spans);
    expect(b).toBe(0);
    expect(a).toBeGreaterThan(300 * value.length * 0.7);
    expect(a / c).toBeGreaterThan(2);
    expect(a / c).toBeLessThan(4.5);
  };
  check();
  await tree.flush();
  const ofClosedTables = tree.spanBytes(spans).reduce((sum, bytes) => sum + bytes, 0);
  expect(ofClosedTables).toBeGreaterThan(400 * value.length * 0.7);
  for (const key of ['a00000', 'c00000']) await tree.get(utf8(key));
  check();
  // What lies in no span counts nowhere, and a table may lie in several.
  expect([...tree.spanBytes([span('b', 'c')])]).toEqual([0]);
  const [left = 0, right = 0] = tree.spanBytes([span('a', 'a00150'), span('a00150', 'b')]);
  expect(left / right).toBeGreaterThan(0.6);
  expect(left / right).toBeLessThan(1.6);
  await tree.close();
});

it('does not sample tables outside the spans', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/t', options });
  await put(tree, 'a', 300, 1);
  await tree.flush();
  await tree.get(utf8('a00000'));
  const samples = vi.spyOn(TableIndex.prototype, 'separator');
  onTestFinished(() => samples.mockRestore());
  expect([...tree.spanBytes([span('b', 'c'), span('c', 'd')])]).toEqual([0, 0]);
  expect(samples).not.toHaveBeenCalled();
  tree.spanBytes([span('a00010', 'a00020')]);
  expect(samples).toHaveBeenCalled();
  await tree.close();
});
