import { concatBytes, Prng, randomChance, randomInteger, utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { WriteBatch } from '../../src/memtable/write-batch.ts';
import { Tree } from '../../src/tree/tree.ts';
import type { CursorOptions } from '../../src/read/cursor.ts';

async function versionsIn(tree: Tree, options: CursorOptions): Promise<string[]> {
  const found: string[] = [];
  const cursor = tree.iterator({ ...options, allVersions: true });
  while (cursor.next() || (await cursor.load())) {
    found.push([new TextDecoder().decode(cursor.key), cursor.revision, cursor.kind].join(' '));
  }
  cursor.close();
  return found;
}

it('a cursor over newer versions shows what one over all of them does, from the same revision on', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const random = new Prng(seed);
    const tree = await Tree.open({ disk: new SimDisk({ seed }), directory: 'tree' });
    for (let revision = 1; revision <= 400; revision++) {
      const batch = new WriteBatch();
      const key = utf8(`key-${randomInteger(random, 0, 60)}`);
      if (randomChance(random, 0.2)) batch.delete(key, revision);
      else batch.put(key, revision, utf8('value'));
      tree.apply(batch);
      if (randomChance(random, 0.02)) await tree.flush();
    }
    const all = await versionsIn(tree, {});
    for (const after of [0, 100, 250, 399, 400]) {
      const newer = all.filter((version) => Number(version.split(' ')[1]) > after);
      expect(await versionsIn(tree, { after }), `seed ${seed}`).toEqual(newer);
      expect(await versionsIn(tree, { after, isBulk: true }), `seed ${seed}`).toEqual(newer);
    }
    await tree.close();
  }
});

it('a cursor shows one version of each revision, however often it was written', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: 'tree' });
  for (const [key, revision] of [
    ['a', 0],
    ['a', 5],
    ['b', 0],
  ] as const) {
    for (let i = 0; i < 100; i++) {
      const batch = new WriteBatch();
      batch.put(utf8(key), revision, utf8('value'));
      tree.apply(batch);
    }
  }
  const versions = ['a 5 put', 'a 0 put', 'b 0 put'];
  expect(await versionsIn(tree, {})).toEqual(versions);
  const keys: string[] = [];
  const cursor = tree.iterator();
  while (cursor.next() || (await cursor.load())) keys.push(new TextDecoder().decode(cursor.key));
  cursor.close();
  expect(keys).toEqual(['a', 'b']);
  await tree.close();
});

it('a row in one piece is written as a key and its value', () => {
  const [one, other] = [new WriteBatch(64), new WriteBatch(64)];
  for (let length = 0; length < 40; length++) {
    const [key, value] = [utf8(`k${length}`), new Uint8Array(length * 7).fill(length)];
    one.put(concatBytes([utf8('prefix'), key]), length + 1, value);
    other.putRow(utf8('prefix'), concatBytes([key, value]), key.length, length + 1);
  }
  expect(other.encoded()).toEqual(one.encoded());
});
