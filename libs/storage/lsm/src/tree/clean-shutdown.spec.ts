import { utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { WriteBatch } from '../memtable/write-batch.ts';
import { CLEAN_NAME } from './clean-shutdown.ts';
import { Tree } from './tree.ts';

const SEGMENT = '/t/wal/00000000000001.log';
const options = { memtableBytes: 16_384, walSegmentBytes: 4_096 };
const open = (disk: SimDisk): Promise<Tree> => Tree.open({ disk, directory: '/t', options, wal: true });

function put(tree: Tree, key: string): Promise<void> {
  const batch = new WriteBatch();
  batch.put(utf8(key), 1, utf8('value'));
  return tree.write(batch, { sync: true });
}

/** A disk with a closed tree, and the paths that are written or synced from then on. */
async function closedTree(): Promise<{ readonly disk: SimDisk; readonly written: string[] }> {
  const written: string[] = [];
  const disk = new SimDisk({
    seed: 1,
    onOperation: ({ kind, path }) => {
      if (kind === 'write' || kind === 'sync' || kind === 'sync-directory') written.push(path);
    },
  });
  const tree = await open(disk);
  await put(tree, 'first');
  await tree.close();
  written.length = 0;
  return { disk, written };
}

describe('a clean shutdown', () => {
  it('spares the next opening all writes and syncs, and only that one', async () => {
    const { disk, written } = await closedTree();
    const tree = await open(disk);
    expect(written).toEqual([]);
    expect(await tree.get(utf8('first'))).toBeDefined();
    await (await open(disk.kill())).close();
    expect(written).toEqual(expect.arrayContaining(['/t/MANIFEST.tmp', SEGMENT]));
  });

  it('is not recorded after a failed sync of the log', async () => {
    const { disk } = await closedTree();
    const tree = await open(disk);
    disk.faults.syncErrors = 1;
    await expect(put(tree, 'second')).rejects.toThrow(/broken/);
    disk.faults.syncErrors = 0;
    await tree.close();
    expect(await disk.list('/t')).not.toContain(CLEAN_NAME);
  });

  it('is not recorded after a failed change of the manifest', async () => {
    const { disk } = await closedTree();
    const tree = await open(disk);
    const rename = disk.rename.bind(disk);
    disk.rename = async (from, to) => {
      await rename(from, to);
      throw new Error('failed after the rename');
    };
    await expect(tree.flush()).rejects.toThrow(/broken/);
    await tree.close();
    expect(await disk.list('/t')).not.toContain(CLEAN_NAME);
  });

  it('keeps no torn record when a power loss has undone the removal of its file', async () => {
    const { disk, written } = await closedTree();
    const [segment] = disk.files().filter(({ path }) => path === SEGMENT);
    segment?.inode.flipBit(1_000, 0);
    await (await open(disk)).close();
    expect(written).toContain(SEGMENT);
  });
});
