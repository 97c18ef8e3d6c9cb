import { decodeUtf8, type Disk, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { WriteBatch } from '../memtable/write-batch.ts';
import { Tree } from './tree.ts';

const KEYS = 2_000;
const BLOCK_BYTES = 1_024;
const READ_AHEAD_BYTES = 32 * BLOCK_BYTES;
const options = { blockBytes: BLOCK_BYTES, readAheadBytes: READ_AHEAD_BYTES };

const keyAt = (i: number): Uint8Array => utf8(`key${String(i).padStart(4, '0')}`);
const textAt = (i: number): string => `value ${i}`.padEnd(100);

/** A tree with one open table. While that is not resident, its mapping has only zeros, so that touching it is noticed. */
async function openEvicted() {
  const disk = new SimDisk({ seed: 1 });
  const filled = await Tree.open({ disk, directory: '/t', options });
  const batch = new WriteBatch();
  for (let i = 0; i < KEYS; i++) batch.put(keyAt(i), i + 1, utf8(textAt(i)));
  filled.apply(batch);
  await filled.flush();
  await filled.close();

  const reads: number[] = [];
  let setResident = (_isResident: boolean): void => undefined;
  const open: Disk['open'] = disk.open.bind(disk);
  disk.open = async (path, mode) => {
    const file = await open(path, mode);
    if (!path.endsWith('.sst')) return file;
    const [mapping, read] = [file.map()!, file.read.bind(file)];
    const content = mapping.slice();
    file.read = (target, offset) => (reads.push(target.length), read(target, offset));
    setResident = (isResident) => {
      mapping.set(isResident ? content : new Uint8Array(content.length));
      file.isResident = () => isResident;
    };
    setResident(false);
    return file;
  };
  const tree = await Tree.open({ disk, directory: '/t', options });
  await tree.get(keyAt(0));
  reads.length = 0;
  return { tree, reads, setResident };
}

describe('a mapped table that is not in the page cache', () => {
  it('serves a get with one asynchronous read of one block, and rules out absent keys without any', async () => {
    const { tree, reads } = await openEvicted();
    expect(tree.get(utf8('key0700x'))).toBeUndefined();
    const found = tree.get(keyAt(700));
    expect(found).toBeInstanceOf(Promise);
    expect(decodeUtf8((await found)!.value)).toBe(textAt(700));
    expect(reads).toHaveLength(1);
    expect(reads[0]).toBeLessThan(2 * BLOCK_BYTES);
  });

  it('is read from the mapping only for as long as it is resident', async () => {
    const { tree, reads, setResident } = await openEvicted();
    setResident(true);
    expect(tree.get(keyAt(700))).toMatchObject({ revision: 701 });
    expect(reads).toEqual([]);
    setResident(false);
    expect(decodeUtf8((await tree.get(keyAt(700)))!.value)).toBe(textAt(700));
  });

  it.each([false, true])(
    'is scanned with a read-ahead that grows to its limit, reverse: %s',
    FULL_SCALE_ONLY,
    async (reverse) => {
      const { tree, reads } = await openEvicted();
      const cursor = tree.iterator({ reverse });
      const texts: (string | undefined)[] = [];
      while (cursor.next() || (await cursor.load())) texts.push(decodeUtf8(cursor.value));
      cursor.close();
      const all = Array.from({ length: KEYS }, (_, i) => textAt(i));
      expect(texts).toEqual(reverse ? all.toReversed() : all);
      expect(reads[1]).toBeLessThanOrEqual(READ_AHEAD_BYTES / 8);
      expect(Math.max(...reads)).toBeLessThanOrEqual(READ_AHEAD_BYTES);
      expect(reads.length).toBeLessThan(15);
    },
  );
});
