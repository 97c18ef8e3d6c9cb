import { utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { LEVEL_COUNT, REVISION_MAX } from '../limits.ts';
import { WriteBatch } from '../memtable/write-batch.ts';
import { Tree } from '../tree/tree.ts';
import { type Choice, type PickLimits, type PickTable } from './pick-compaction.ts';
import { pickDeletions } from './pick-deletions.ts';

const limits: PickLimits = {
  level0CompactionTables: 4,
  levelBaseBytes: 100,
  levelRatio: 10,
  canMove: () => true,
};

/** `3:a-f:20/100` is table 3 with keys a to f, 100 entries and 20 tombstones; its newest revision is 3. */
function table(text: string, superseded = 0): PickTable {
  const [number = '', range = '', counts = ''] = text.split(':');
  const [smallest = '', largest = ''] = range.split('-');
  const [tombstones = '', entries = ''] = counts.split('/');
  return {
    isCompacting: false,
    shadowedReads: 0,
    meta: {
      number: Number(number),
      binding: 0,
      fileBytes: 10,
      entries: Number(entries),
      tombstones: Number(tombstones),
      superseded,
      rawBytes: 0,
      revisionMin: 0,
      revisionMax: Number(number),
      smallestKey: utf8(smallest),
      largestKey: utf8(largest),
    },
  };
}

function pick(levels: Readonly<Record<number, readonly PickTable[]>>, horizon: number): string {
  const version = {
    levels: Array.from({ length: LEVEL_COUNT }, (_, level) => levels[level] ?? []),
    rangeTombstones: [],
  };
  const choice: Choice = pickDeletions(version, limits, { horizon });
  const names = (tables: readonly PickTable[]): string => tables.map(({ meta }) => meta.number).join(',');
  if (choice.kind === 'none') return 'none';
  if (choice.kind === 'drop') return `drop ${names(choice.tables)}`;
  const { kind, level, outputLevel } = choice;
  const tables = kind === 'move' ? names(choice.tables) : choice.runs.map(names).join(' | ');
  return `${kind} ${tables} ${level}>${outputLevel}`;
}

describe('pickDeletions', () => {
  const bottom = [table('1:a-f:0/100'), table('2:g-m:0/100')];

  it('waits until the horizon has passed the table', () => {
    const levels = { 5: [table('7:b-c:50/100')], 6: bottom };
    expect(pick(levels, 6)).toBe('none');
    expect(pick(levels, 7)).toBe('merge 7 | 1 5>6');
  });

  it('wants one tombstone in four entries', () => {
    expect(pick({ 6: [table('7:a-f:24/100')] }, 9)).toBe('none');
    expect(pick({ 6: [table('7:a-f:25/100')] }, 9)).toBe('merge 7 6>6');
  });

  it('moves tombstones to what they hide, and writes them only there', () => {
    const deletions = table('7:b-c:50/100');
    expect(pick({ 4: [deletions], 6: bottom }, 9)).toBe('move 7 4>5');
    expect(pick({ 4: [deletions] }, 9)).toBe('merge 7 4>5');
  });

  it('drops superseded versions in place, without the tables below', () => {
    const overwritten = table('7:b-c:0/100', 25);
    expect(pick({ 5: [overwritten], 6: bottom }, 6)).toBe('none');
    expect(pick({ 5: [overwritten], 6: bottom }, 7)).toBe('merge 7 5>5');
    expect(pick({ 0: [overwritten], 6: bottom }, 7)).toBe('merge 7 | 1 0>6');
    expect(pick({ 6: [table('7:b-c:0/100', 24)] }, 7)).toBe('none');
  });

  it('leaves level 0 to its count where only the newest versions matter', () => {
    const levels = { 0: [table('7:b-c:50/100')], 6: bottom };
    expect(pick(levels, 9)).toBe('merge 7 | 1 0>6');
    expect(pick(levels, REVISION_MAX)).toBe('none');
  });
});

describe('a tree', () => {
  it('keeps one version of overwritten keys when the horizon has passed them, and nothing is written', async () => {
    const disk = new SimDisk({ seed: 2 });
    const options = { memtableBytes: 65_536, tableBytes: 16_384, levelBaseBytes: 65_536, blockBytes: 512 };
    const tree = await Tree.open({ disk, directory: '/t', options });
    const batch = new WriteBatch();
    for (let revision = 1; revision <= 2_000; revision++) {
      batch.clear();
      batch.put(utf8(`key/${revision % 20}`), revision, utf8('x'.repeat(100)));
      await tree.writable();
      tree.apply(batch);
    }
    await tree.releaseMemory();
    await tree.compactionIdle();
    const entries = (): number => tree.stats().levels.reduce((sum, level) => sum + level.entries, 0);
    expect(entries()).toBe(2_000);
    tree.setHorizon(2_000);
    await tree.compactionIdle();
    expect(entries()).toBe(20);
    expect(tree.stats().levels.reduce((sum, level) => sum + level.obsoleteBytes, 0)).toBe(0);
    await tree.close();
  });

  it('gives the space of deleted keys back when the horizon has passed them, and nothing is written', async () => {
    const disk = new SimDisk({ seed: 1 });
    const options = { memtableBytes: 65_536, tableBytes: 16_384, levelBaseBytes: 65_536, blockBytes: 512 };
    const tree = await Tree.open({ disk, directory: '/t', options });
    const batch = new WriteBatch();
    const write = async (revision: number, value: Uint8Array | undefined): Promise<void> => {
      for (let i = 0; i < 5_000; i++) {
        const key = utf8(`queue/${String(i).padStart(6, '0')}`);
        if (value === undefined) batch.delete(key, revision);
        else batch.put(key, revision, value);
        if (i % 100 < 99) continue;
        await tree.writable();
        tree.apply(batch);
        batch.clear();
      }
    };
    await write(1, utf8('a pending job'));
    await write(2, undefined);
    await tree.flush();
    await tree.compactionIdle();
    const entries = (): number => tree.stats().levels.reduce((sum, level) => sum + level.entries, 0);
    expect(entries()).toBe(10_000);
    tree.setHorizon(1);
    await tree.compactionIdle();
    expect(entries()).toBe(10_000);
    tree.setHorizon(2);
    await tree.compactionIdle();
    expect(entries()).toBe(0);
    await tree.close();
  });
});
