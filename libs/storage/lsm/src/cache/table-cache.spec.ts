import { utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { WriteBatch } from '../memtable/write-batch.ts';
import { Tree } from '../tree/tree.ts';

it('closes no table under a read, whenever that read begins during an eviction', async () => {
  const disk = new SimDisk({ seed: 1, map: 'none' });
  const options = { openTablesMax: 2, blockBytes: 256, memtableBytes: 65_536, manualCompaction: true };
  const written = await Tree.open({ disk, directory: '/tree', options });
  for (const [revision, table] of ['a', 'b', 'c'].entries()) {
    const batch = new WriteBatch();
    for (let i = 0; i < 5; i++) batch.put(utf8(table + i), revision, new Uint8Array(300));
    written.apply(batch);
    await written.flush();
  }
  await written.close();

  for (let microtasks = 0; microtasks < 60; microtasks++) {
    const tree = await Tree.open({ disk, directory: '/tree', options });
    await tree.get(utf8('a0'), 0);
    await tree.get(utf8('b0'), 1);
    const evicting = tree.get(utf8('c0'), 2);
    for (let i = 0; i < microtasks; i++) await Promise.resolve();
    expect(await tree.get(utf8('a4'), 0)).toMatchObject({ revision: 0 });
    await evicting;
    await tree.close();
  }
  expect(disk.openFiles).toBe(0);
});
