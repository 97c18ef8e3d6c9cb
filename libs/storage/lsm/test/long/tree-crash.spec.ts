import { DISK_KINDS } from '@holdfast/encryption/testing';
import { type Disk, Prng, randomChance, randomInteger, utf8 } from '@holdfast/io';
import { exploreCrashes, SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { TINY_TREE } from '../../testing/tiny-tree.ts';
import { keyName, type ModelEntry, TreeModel } from '../../testing/tree-model.ts';
import { CorruptionError } from '../../src/errors.ts';
import { WriteBatch } from '../../src/memtable/write-batch.ts';
import { Tree } from '../../src/tree/tree.ts';

const GROUPS = [1, 2];
const HISTORY_BATCHES = 40;
const HORIZON = 150;
const LATEST = 1_000_000;

/** Batch number `index` of a group always has the same operations, so the mark determines the expected content. */
function fill(
  batch: Pick<WriteBatch, 'clear' | 'put' | 'delete' | 'deleteRange' | 'mark'>,
  group: number,
  index: number,
): void {
  const random = new Prng(group * 1_000 + index);
  batch.clear();
  for (let i = 0; i < 6; i++) {
    const key = utf8(`g${group}-${randomInteger(random, 0, 30)}`);
    const revision = index * 10 + i + 1;
    if (randomChance(random, 0.2)) batch.delete(key, revision);
    else batch.put(key, revision, utf8(`${group}.${index}.${i}${'#'.repeat(randomInteger(random, 0, 60))}`));
  }
  // A run of tombstones, over which a scan has to seek to find the one that hides a row.
  if (index % 5 === 0)
    for (const suffix of ['', 'a', 'b', 'c', 'd', 'e', 'f'])
      batch.delete(utf8(`g${group}-${index % 31}${suffix}`), index * 10 + 8);
  if (index % 17 === 16) batch.deleteRange(utf8(`g${group}-1`), utf8(`g${group}-2`), index * 10 + 9);
  batch.mark(group, utf8(String(index)));
}

/** Compares a group with a model of its batches 1 .. `index`, in both directions: now, and at each revision of an earlier batch. */
async function checkContent(tree: Tree, group: number, index: number, pastRevisions = 10): Promise<void> {
  const model = new TreeModel();
  const writer = {
    clear() {},
    mark() {},
    put: model.put.bind(model),
    delete: (key: Uint8Array, revision: number) => model.put(key, revision, undefined),
    deleteRange: model.deleteRange.bind(model),
  };
  for (let i = 1; i <= index; i++) fill(writer, group, i);
  const [start, end] = [utf8(`g${group}`), utf8(`g${group + 1}`)];
  const past = Array.from({ length: pastRevisions }, (_, i) => Math.max(HORIZON, 10 * index - 50) + i);
  for (const [i, revision] of [LATEST, LATEST, ...past].entries()) {
    const reverse = i % 2 === 1;
    const rows = await Array.fromAsync(tree.scan({ start, end, revision, reverse }), formatEntry);
    expect(rows.join('\n'), `at ${revision}`).toBe(
      model.scan(start, end, revision, reverse).map(formatEntry).join('\n'),
    );
  }
}

function formatEntry({ key, revision, value }: ModelEntry): string {
  return `${keyName(key)}@${revision}=${value && keyName(value)}`;
}

function markOf(tree: Tree, group: number): number {
  const mark = tree.mark(group);
  return mark === undefined ? 0 : Number(keyName(mark));
}

type Durable = readonly number[];

async function script(disk: Disk, acknowledge: (state: Durable) => void): Promise<void> {
  const tree = await Tree.open({
    disk,
    directory: '/t',
    options: TINY_TREE,
  });
  const batch = new WriteBatch();
  const tell = (): void =>
    acknowledge(GROUPS.map((group) => Number(keyName(tree.durableMark(group) ?? utf8('0')))));
  for (let index = 1; index <= HISTORY_BATCHES; index++) {
    for (const group of GROUPS) {
      fill(batch, group, index);
      tree.apply(batch);
      const stall = tree.writable();
      if (stall !== undefined) await stall;
      tell();
    }
    if (index === 12) tree.setHorizon(HORIZON);
    if (index === 20) await tree.flush();
    if (index === 28) await tree.compactRange();
    tell();
  }
  await tree.flush();
  tell();
  await tree.close();
}

async function verify(disk: Disk, durable: Durable | undefined): Promise<void> {
  const tree = await Tree.open({ disk, directory: '/t', options: { ...TINY_TREE, manualCompaction: true } });
  for (const [i, group] of GROUPS.entries()) {
    const mark = markOf(tree, group);
    if (mark < (durable?.[i] ?? 0))
      throw new Error(`mark ${mark} of group ${group} is older than ${durable?.[i]}`);
    await checkContent(tree, group, mark);
  }
  const names = await disk.list('/t');
  const live = tree.stats().levels.reduce((sum, { tables }) => sum + tables, 0);
  expect(names.filter((name) => name.endsWith('.sst')).length).toBe(live);
  // The tree accepts new writes.
  const batch = new WriteBatch();
  batch.put(utf8('later'), 9_999, utf8('yes'));
  tree.apply(batch);
  await tree.flush();
  expect(await tree.get(utf8('later'))).toMatchObject({ revision: 9_999 });
  await tree.close();
}

describe.each(DISK_KINDS)('a power loss at any operation of a disk that is $kind', ({ mount }) => {
  it('leaves exactly the batches up to the marks', async () => {
    const points = await exploreCrashes<Durable>({
      seed: 7,
      script: async (files, acknowledge) => script(await mount(files), acknowledge),
      verify: async (files, durable) => verify(await mount(files), durable),
      outcomes: 1,
    });
    expect(points).toBeGreaterThan(100);
  });

  it('loses nothing that the WAL has acknowledged', async () => {
    const points = await exploreCrashes<number>({
      seed: 9,
      outcomes: 1,
      script: async (files, acknowledge) => {
        const disk = await mount(files);
        let tree = await Tree.open({ disk, directory: '/t', options: TINY_TREE, wal: true });
        const batch = new WriteBatch();
        for (let index = 1; index <= HISTORY_BATCHES; index++) {
          fill(batch, 1, index);
          await tree.write(batch, { sync: true });
          acknowledge(index);
          if (index % 15 !== 0) continue;
          // Closed after a flush, so the log is obsolete.
          await tree.flush();
          await tree.close();
          tree = await Tree.open({ disk, directory: '/t', options: TINY_TREE, wal: true });
        }
        await tree.close();
      },
      verify: async (files, acknowledged = 0) => {
        const disk = await mount(files);
        const tree = await Tree.open({ disk, directory: '/t', options: TINY_TREE, wal: true });
        const mark = markOf(tree, 1);
        expect(mark).toBeGreaterThanOrEqual(acknowledged);
        await checkContent(tree, 1, mark, 2);
        const later = new WriteBatch();
        later.put(utf8('later'), 9_999, utf8('yes'));
        await tree.write(later, { sync: true });
        await tree.close();
        const again = await Tree.open({ disk, directory: '/t', options: TINY_TREE, wal: true });
        expect(await again.get(utf8('later'))).toMatchObject({ revision: 9_999 });
        await again.close();
      },
    });
    expect(points).toBeGreaterThan(100);
  });
});

describe('a wrong bit', () => {
  it('in any byte of a tree is detected or does not matter; no read is ever wrong', async () => {
    const make = async (): Promise<SimDisk> => {
      const disk = new SimDisk({ seed: 3, map: 'none' });
      const tree = await Tree.open({
        disk,
        directory: '/t',
        options: { ...TINY_TREE, manualCompaction: true },
      });
      const batch = new WriteBatch();
      for (let index = 1; index <= 12; index++) {
        fill(batch, 1, index);
        tree.apply(batch);
      }
      await tree.flush();
      await tree.close();
      return disk;
    };

    const detected = { opening: 0, reading: 0 };
    let undetected = 0;
    const files = [...(await make()).files()].map(({ path, inode }) => ({ path, size: inode.size }));
    const disk = await make();
    for (const { path, size } of files) {
      for (let offset = 0; offset < size; offset++) {
        const file = [...disk.files()].find((other) => other.path === path)!;
        file.inode.flipBit(offset, offset % 8);
        let tree: Tree | undefined;
        try {
          tree = await Tree.open({
            disk,
            directory: '/t',
            options: { ...TINY_TREE, manualCompaction: true },
          });
          await checkContent(tree, 1, 12, 0);
          // A scan of the current state reads no history.
          await Array.fromAsync(tree.scan({ allVersions: true }));
          undetected++;
        } catch (error) {
          if (!(error instanceof CorruptionError)) throw error;
          if (tree === undefined) detected.opening++;
          else detected.reading++;
        }
        await tree?.close();
        [...disk.files()].find((other) => other.path === path)!.inode.flipBit(offset, offset % 8);
      }
    }
    expect(detected.opening).toBeGreaterThan(100);
    expect(detected.reading).toBeGreaterThan(100);
    // Only bytes that this read does not use can be damaged without an error; these files have none.
    expect(undetected).toBe(0);
  });
});
