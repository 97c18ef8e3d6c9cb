import { utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { WriteBatch } from '../memtable/write-batch.ts';
import type { SortedPuts } from './load-table.ts';
import { Tree } from './tree.ts';

const options = { manualCompaction: true, blockBytes: 128 };
const open = (disk: SimDisk): Promise<Tree> => Tree.open({ disk, directory: '/t', options });
const ROWS = 300;

/** `m000`, `m001`, … */
function rows(first = 0, count = ROWS): SortedPuts {
  let i = first;
  return {
    key: utf8(''),
    keyStart: 0,
    keyEnd: 4,
    revision: 0,
    kind: 1,
    value: utf8(''),
    valueStart: 0,
    valueEnd: 0,
    next() {
      this.key = utf8(`m${String(i).padStart(3, '0')}`);
      this.revision = 10 + i;
      this.value = utf8(`value ${i}`);
      this.valueEnd = this.value.length;
      return i++ < first + count;
    },
  };
}

async function load(tree: Tree, first?: number, count?: number): Promise<number> {
  return tree.loader.load(await tree.loader.pack(rows(first, count)));
}

async function keysOf(tree: Tree): Promise<string[]> {
  const keys = [];
  for await (const { key } of tree.scan()) keys.push(new TextDecoder().decode(key));
  return keys;
}

/** Tables by level. */
const tablesOf = (tree: Tree): readonly number[] => tree.stats().levels.map(({ tables }) => tables);

describe('loaded puts', () => {
  it('become a table of the deepest level, although other tables extend over its keys', async () => {
    const tree = await open(new SimDisk({ seed: 1 }));
    const around = new WriteBatch();
    for (const key of ['a', 'z']) around.put(utf8(key), 5, utf8(key));
    tree.apply(around);
    await tree.compactRange();
    await load(tree, 0, 100);
    await load(tree, 100, 200);
    // What was around them is in two tables by now.
    expect(tablesOf(tree)).toEqual([0, 0, 0, 0, 0, 0, 4]);
    expect(await keysOf(tree)).toHaveLength(ROWS + 2);
    expect(await tree.get(utf8('m123'))).toMatchObject({ revision: 133, value: utf8('value 123') });
    expect(await tree.get(utf8('z'))).toMatchObject({ revision: 5 });
    await tree.close();
  });

  it('take their own place when they are loaded again', async () => {
    const tree = await open(new SimDisk({ seed: 1 }));
    for (let time = 0; time < 3; time++) expect(await load(tree)).toBe(ROWS);
    expect(tablesOf(tree).reduce((sum, tables) => sum + tables)).toBe(1);
    expect(await keysOf(tree)).toHaveLength(ROWS);
    await tree.close();
  });

  it('can be written ahead, and are there when they are loaded', async () => {
    const disk = new SimDisk({ seed: 1 });
    const tree = await open(disk);
    const packed = [await tree.loader.pack(rows(0, 100)), await tree.loader.pack(rows(100, 100))];
    const [first, second] = await Promise.all(packed.map((table) => tree.loader.stage(table)));
    expect(await keysOf(tree)).toEqual([]);
    expect(await tree.loader.load(first)).toBe(100);
    expect(await keysOf(tree)).toHaveLength(100);
    await tree.loader.load(second);
    await tree.loader.stage(packed[1]);
    expect(await keysOf(tree)).toHaveLength(200);
    // The last one was not loaded.
    const again = await open(disk.crash());
    expect(await keysOf(again)).toHaveLength(200);
    await again.close();
  });

  it('survive a power loss; a mark that was applied after them does so from its flush on', async () => {
    const disk = new SimDisk({ seed: 1 });
    const tree = await open(disk);
    await load(tree);
    const mark = new WriteBatch();
    mark.mark(1, utf8('loaded'));
    tree.apply(mark);
    const again = await open(disk.crash());
    expect(await keysOf(again)).toHaveLength(ROWS);
    expect(again.mark(1)).toBeUndefined();
    await load(again);
    again.apply(mark);
    await again.flush();
    expect(again.durableMark(1)).toEqual(utf8('loaded'));
    expect(await keysOf(again)).toHaveLength(ROWS);
    await again.close();
  });

  it('can be read before they are loaded', async () => {
    const tree = await open(new SimDisk({ seed: 1 }));
    const values: string[] = [];
    await tree.loader.visit(await tree.loader.pack(rows()), ({ value, valueStart, valueEnd }) => {
      values.push(new TextDecoder().decode(value.subarray(valueStart, valueEnd)));
    });
    expect(values).toEqual(Array.from({ length: ROWS }, (_, i) => `value ${i}`));
    await tree.close();
  });

  it('leave nothing behind when the disk is full', async () => {
    const disk = new SimDisk({ seed: 1 });
    const tree = await open(disk);
    await tree.flush();
    const files = await disk.list('/t');
    disk.faults.capacityBytes = disk.usedBytes;
    await expect(load(tree)).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(await disk.list('/t')).toEqual(files);
    disk.faults.capacityBytes = Number.MAX_SAFE_INTEGER;
    await load(tree);
    expect(await keysOf(tree)).toHaveLength(ROWS);
    await tree.close();
  });
});
