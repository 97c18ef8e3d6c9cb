import { decodeUtf8, utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { scaled } from '@holdfast/io/test-scale';
import { describe, expect, it } from 'vitest';
import { WriteBatch } from '../memtable/write-batch.ts';
import type { Reads } from '../tree/snapshot.ts';
import { Tree } from '../tree/tree.ts';
import type { CursorOptions } from './cursor.ts';

const ROWS = 40;
const pad = (n: number): string => String(n).padStart(6, '0');
const open = (disk: SimDisk): Promise<Tree> =>
  Tree.open({ disk, directory: '/t', options: { memtableBytes: 2 ** 24, blockBytes: 512 } });

/** The keys of a row at a revision: the row itself, and its entries in an ascending index, a scattered one and a work list. */
const KEYS: Readonly<Record<string, (row: number, revision: number) => string>> = {
  row: (row) => pad(row),
  seen: (row, revision) => pad(revision) + pad(row),
  score: (row, revision) => pad((row * 7919 + revision * 104_729) % 100_003) + pad(row),
  pending: (row, revision) => pad(revision * ROWS + row),
};

function rewrite(tree: Tree, revision: number, rows = ROWS): void {
  const batch = new WriteBatch();
  for (const [name, keyOf] of Object.entries(KEYS)) {
    for (let row = 0; row < rows; row++) {
      if (name !== 'row' && revision > 1) batch.delete(utf8(`${name}/${keyOf(row, revision - 1)}`), revision);
      batch.put(utf8(`${name}/${keyOf(row, revision)}`), revision, utf8(name));
    }
  }
  tree.apply(batch);
}

/** Checks the state at a revision in both directions, and returns the most versions that one of the scans has read. */
async function countReads(reads: Reads, revision: number): Promise<number> {
  let most = 0;
  for (const [name, keyOf] of Object.entries(KEYS)) {
    const expected = Array.from(
      { length: ROWS },
      (_, row) => `${name}/${keyOf(row, revision)}@${revision}`,
    ).sort();
    for (const reverse of [false, true]) {
      const { found, count } = await scan(reads, {
        start: utf8(`${name}/`),
        end: utf8(`${name}0`),
        revision,
        reverse,
      });
      expect(reverse ? found.reverse() : found).toEqual(expected);
      most = Math.max(most, count);
    }
  }
  return most;
}

async function scan(reads: Reads, options: CursorOptions): Promise<{ found: string[]; count: number }> {
  const cursor = reads.iterator(options);
  const found: string[] = [];
  while (cursor.next() || (await cursor.load())) found.push(`${decodeUtf8(cursor.key)}@${cursor.revision}`);
  cursor.close();
  return { found, count: cursor.reads };
}

describe.each([1, 100, scaled(1000)])('with %i versions of each row', (versions) => {
  it('a scan reads what it returns: in memory, beside later writes, and after a restart', async () => {
    const disk = new SimDisk({ seed: 1 });
    let tree = await open(disk);
    for (let revision = 1; revision <= versions; revision++) rewrite(tree, revision);
    expect(await countReads(tree, versions)).toBe(ROWS);
    expect(tree.stats().reads.versionsSkipped).toBe(0);

    const snapshot = tree.snapshot();
    rewrite(tree, versions + 1);
    expect(await countReads(snapshot, versions)).toBe(ROWS);
    snapshot.release();
    // A reader in the past also meets the later put and tombstone of each row.
    expect(await countReads(tree, versions)).toBe(3 * ROWS);
    expect(tree.stats().reads.versionsSkipped).toBeGreaterThan(0);

    // The table also gets a write that is newer than all readers.
    const other = new WriteBatch();
    other.put(utf8('other'), 2 ** 40, utf8('x'));
    tree.apply(other);
    await tree.flush();
    await tree.close();
    tree = await open(disk);
    expect(await countReads(tree, versions + 1)).toBe(ROWS);
    await countReads(tree, versions);
    await tree.close();
  });
});

it('scans that merge many sources cause a compaction, which keeps the history', async () => {
  const tree = await open(new SimDisk({ seed: 1 }));
  for (const revision of [1, 2, 3]) {
    rewrite(tree, revision);
    await tree.flush();
  }
  await tree.compactionIdle();
  expect(await countReads(tree, 3)).toBe(5 * ROWS);
  for (let i = 0; i < 20; i++) await countReads(tree, 3);
  tree.setHorizon(1);
  await tree.compactionIdle();
  expect(await countReads(tree, 3)).toBe(ROWS);
  await countReads(tree, 1);
  await tree.close();
});

it('tables are merged also if the newest versions are in the memtable', async () => {
  const tree = await open(new SimDisk({ seed: 1 }));
  for (const revision of [1, 2, 3, 4]) {
    await tree.flush();
    rewrite(tree, revision);
  }
  const bounds = { start: utf8('row/'), end: utf8('row0') };
  for (let i = 0; i < 50; i++) await scan(tree, bounds);
  tree.setHorizon(1);
  await tree.compactionIdle();
  expect(await scan(tree, bounds)).toMatchObject({ count: 2 * ROWS });
  await tree.close();
});

it('snapshots skip the finished head of a work list that is in a table, unless they are older', async () => {
  const tree = await open(new SimDisk({ seed: 1 }));
  rewrite(tree, 1, 1000);
  await tree.flush();
  const before = tree.snapshot();
  const batch = new WriteBatch();
  for (let row = 0; row < 990; row++) batch.delete(utf8(`row/${pad(row)}`), 2);
  tree.apply(batch);
  const bounds = { start: utf8('row/'), end: utf8('row0') };
  for (const count of [1990, 10]) {
    const snapshot = tree.snapshot();
    expect(await scan(snapshot, bounds)).toMatchObject({ found: { length: 10 }, count });
    snapshot.release();
  }
  expect((await scan(before, bounds)).found).toHaveLength(1000);
  before.release();
  await tree.close();
});

it('a few scans of scattered keys that are deleted soon cause a compaction', async () => {
  const tree = await open(new SimDisk({ seed: 1 }));
  const keyOf = (n: number): Uint8Array => utf8(pad((n * 7919) % 100_003));
  for (let n = 1; n <= 6 * ROWS; n++) {
    const batch = new WriteBatch();
    batch.put(keyOf(n), n, utf8('session'));
    if (n > ROWS) batch.delete(keyOf(n - ROWS), n);
    tree.apply(batch);
    if (n % (2 * ROWS) === 0) await tree.flush();
  }
  for (let i = 0; i < 4; i++) expect(await scan(tree, {})).toMatchObject({ count: 5 * ROWS });
  tree.setHorizon(1);
  await tree.compactionIdle();
  expect(await scan(tree, {})).toMatchObject({ count: ROWS });
  await tree.close();
});
