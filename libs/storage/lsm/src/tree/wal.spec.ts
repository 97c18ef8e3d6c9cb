import { utf8 } from '@holdfast/io';
import { noDiskFaults, SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { CorruptionError } from '../errors.ts';
import { WriteBatch } from '../memtable/write-batch.ts';
import { Tree } from './tree.ts';

const options = { memtableBytes: 16_384, walSegmentBytes: 65_536, manualCompaction: true };
const LARGE = { memtableBytes: 2 ** 22, walSegmentBytes: 2 ** 22, manualCompaction: true };

function open(disk: SimDisk): Promise<Tree> {
  return Tree.open({ disk, directory: '/t', options, wal: true });
}

async function put(tree: Tree, revision: number): Promise<void> {
  const batch = new WriteBatch();
  batch.put(utf8(`key${revision}`), revision, utf8('x'.repeat(100)));
  await tree.write(batch, { sync: true });
}

async function count(tree: Tree): Promise<number> {
  let entries = 0;
  for await (const { revision } of tree.scan()) if (revision > 0) entries++;
  return entries;
}

/** Size of an empty memtable: what a tree has in memory after no replay. */
async function emptyBytes(): Promise<number> {
  const tree = await open(new SimDisk({ seed: 9 }));
  const { memtableBytes } = tree.stats();
  await tree.close();
  return memtableBytes;
}

describe('the write-ahead log of a tree', () => {
  it('has at most a megabyte to replay after a clean close', async () => {
    const disk = new SimDisk({ seed: 1 });
    const batch = new WriteBatch();
    let revision = 0;
    for (const [writes, replayed] of [
      [3, 3],
      [10, 0],
      [1, 1],
    ] as const) {
      const tree = await Tree.open({ disk, directory: '/t', options: LARGE, wal: true });
      for (let i = 0; i < writes; i++) {
        batch.clear();
        batch.put(utf8(`key${++revision}`), revision, new Uint8Array(100_000));
        await tree.write(batch, { sync: false });
      }
      await tree.close();
      const again = await Tree.open({ disk, directory: '/t', options: LARGE, wal: true });
      expect(Math.floor(again.stats().memtableBytes / 100_000)).toBe(replayed);
      expect(await count(again)).toBe(revision);
      await again.close();
    }
  });

  it('is one small segment after a close, also when a flush has left nothing to replay', async () => {
    const disk = new SimDisk({ seed: 1 });
    let tree = await Tree.open({ disk, directory: '/t', wal: true });
    const batch = new WriteBatch();
    batch.put(utf8('key'), 1, new Uint8Array(5_000_000));
    await tree.write(batch, { sync: false });
    await tree.flush();
    await tree.close();
    expect(disk.files('/t/wal').map(({ inode }) => inode.size)).toEqual([65_536]);
    tree = await open(disk);
    expect(await count(tree)).toBe(1);
    await tree.close();
  });

  it('has nothing to replay either when a flush met writes that were on their way to the log', async () => {
    const disk = new SimDisk({ seed: 1 });
    let tree = await open(disk);
    const batch = new WriteBatch();
    for (let revision = 1; revision <= 30; revision++) {
      batch.clear();
      batch.put(utf8(`key${revision}`), revision, utf8('value'));
      await tree.write(batch, { sync: false });
    }
    await tree.flush();
    await tree.close();
    tree = await open(disk);
    expect(tree.stats().memtableBytes).toBe(await emptyBytes());
    expect(await count(tree)).toBe(30);
    await tree.close();
  });

  it('replays after a kill only what no table has', async () => {
    const disk = new SimDisk({ seed: 2 });
    const tree = await open(disk);
    for (let revision = 1; revision <= 30; revision++) await put(tree, revision);
    await tree.flush();
    for (let revision = 31; revision <= 33; revision++) await put(tree, revision);
    const bytes = tree.stats().memtableBytes;
    const after = disk.kill();
    const again = await open(after);
    expect(again.stats().memtableBytes).toBe(bytes);
    expect(await count(again)).toBe(33);
    await again.close();
  });

  it('has every awaited write after the process has died, though its disk has not responded once', async () => {
    let isHeld = false;
    const held: (() => void)[] = [];
    const schedule = (_: number, task: () => void): void => {
      if (isHeld) held.push(task);
      else void Promise.resolve().then(task);
    };
    const disk = new SimDisk({ seed: 4, timer: { schedule } });
    const tree = await Tree.open({ disk, directory: '/t', options: LARGE, wal: true });
    const batch = new WriteBatch();
    const write = (revision: number): Promise<void> => {
      batch.clear();
      batch.put(utf8(`key${revision}`), revision, new Uint8Array(100_000));
      return tree.write(batch, { sync: false });
    };
    // The first segments are small.
    for (let revision = 1; revision <= 8; revision++) await write(revision);
    await new Promise(setImmediate);
    isHeld = true;
    for (let revision = 9; revision <= 19; revision++) await write(revision);
    expect(await count(tree)).toBe(19);
    // Above one megabyte of unsynced bytes a write waits for the disk, so the event loop gets a turn.
    let isOver = false;
    const last = write(20).then(() => (isOver = true));
    await new Promise(setImmediate);
    expect(isOver).toBe(false);
    const options = { timer: undefined };
    const survivor = await Tree.open({
      disk: disk.kill({ options }),
      directory: '/t',
      options: LARGE,
      wal: true,
    });
    expect(await count(survivor)).toBe(20);
    await survivor.close();
    void last;
  });

  it('writes all batches of a turn at once, and applies them in their order', async () => {
    const writes: number[] = [];
    const disk = new SimDisk({
      seed: 5,
      onOperation: ({ kind, bytes, detail }) => {
        if (kind === 'write' && detail === 'now') writes.push(bytes);
      },
    });
    const tree = await open(disk);
    const batch = new WriteBatch();
    const answers = Array.from({ length: 50 }, (_, i) => {
      batch.clear();
      batch.put(utf8('key'), 7, utf8(`value ${i}`));
      return tree.write(batch, { sync: i === 25 });
    });
    await Promise.all(answers);
    expect(writes).toHaveLength(1);
    expect(new TextDecoder().decode((await tree.get(utf8('key')))?.value)).toBe('value 49');
    await tree.close();
  });

  it('is refused when the segment is missing in which a replay begins', async () => {
    const disk = new SimDisk({ seed: 3 });
    const tree = await open(disk);
    for (let revision = 1; revision <= 1_000; revision++) await put(tree, revision);
    await tree.close();
    const segments = disk.files('/t/wal').filter(({ path }) => /\/\d+\.log$/.test(path));
    for (const { path } of segments) await disk.remove(path);
    await expect(open(disk)).rejects.toThrow(CorruptionError);
  });

  it.each([false, true])(
    'may be full: a write is refused whole, reads and later writes go on (%s)',
    async (copiesOnWrite) => {
      const faults = { ...noDiskFaults(), copiesOnWrite };
      const disk = new SimDisk({ seed: 4, faults });
      let tree = await open(disk);
      await put(tree, 1);
      // When every write needs new space, there must be a little for any to succeed.
      faults.capacityBytes = disk.usedBytes + (copiesOnWrite ? 4_096 : 0);
      const acknowledged = [1];
      const refused: number[] = [];
      for (let revision = 2; revision <= 2_000; revision++) {
        try {
          await put(tree, revision);
          acknowledged.push(revision);
        } catch (error) {
          expect(error).toMatchObject({ name: 'DiskError', code: 'ENOSPC' });
          refused.push(revision);
        }
      }
      // The segments were allocated earlier, so many writes still succeed.
      expect(acknowledged.length).toBeGreaterThan(100);
      expect(refused.length).toBeGreaterThan(100);
      for (const revision of refused) expect(tree.get(utf8(`key${revision}`))).toBeUndefined();
      expect(await count(tree)).toBe(acknowledged.length);
      faults.capacityBytes = Number.MAX_SAFE_INTEGER;
      // The first write may still fail: it triggers the next flush.
      await put(tree, 3_000).catch(() => undefined);
      await tree.flush();
      await put(tree, 3_001);
      await tree.close();
      tree = await open(disk);
      for (const revision of refused) expect(await tree.get(utf8(`key${revision}`))).toBeUndefined();
      for (const revision of acknowledged) expect(await tree.get(utf8(`key${revision}`))).toBeDefined();
      expect(await tree.get(utf8('key3001'))).toBeDefined();
      await tree.close();
    },
  );
});
