import { utf8 } from '@holdfast/io';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { ManualCompactions } from './manual-compactions.ts';

it('drops old versions in all spans, once for each name', async () => {
  const options = { manualCompaction: true };
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/t', options });
  const write = async (revision: number): Promise<void> => {
    // A table for each.
    for (const key of ['a', 'm', 'z']) {
      const batch = new WriteBatch();
      batch.put(utf8(key), revision, utf8(`${key}${revision}`));
      tree.apply(batch);
      await tree.flush();
    }
  };
  const readable = async (revision: number): Promise<readonly boolean[]> =>
    Promise.all(['a', 'm', 'z'].map(async (key) => (await tree.get(utf8(key), revision)) !== undefined));
  for (const revision of [1, 5]) await write(revision);
  tree.setHorizon(5);
  const compactions = new ManualCompactions(tree, { schedule: () => () => undefined });
  const spans = ['a', 'z'].map((key) => ({ start: utf8(key), end: utf8(`${key}~`) }));
  expect(await compactions.run('first', spans)).toBe(true);
  expect(await readable(1)).toEqual([false, true, false]);
  await write(9);
  tree.setHorizon(9);
  expect(await compactions.run('first', spans)).toBe(true);
  expect(await readable(5)).toEqual([true, true, true]);
  expect(await compactions.run('second', spans)).toBe(true);
  expect(await readable(5)).toEqual([false, true, false]);
  await tree.close();
});
