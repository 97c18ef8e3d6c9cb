import { Prng } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { treeOptions } from './settings.ts';

const MIB = 2 ** 20;
const LARGE_DISK_BYTES = 2 ** 40;

describe('treeOptions', () => {
  it.each([
    ['full memtables', LARGE_DISK_BYTES, 1024 * MIB, 8, 20],
    ['the default memory', LARGE_DISK_BYTES, 448 * MIB, 15, 38],
    ['the smallest memtables, within the limit for reads', LARGE_DISK_BYTES, 128 * MIB, 16, 40],
    ['memtables that a small disk limits, which has no room for more', 256 * MIB, 448 * MIB, 8, 20],
  ])('sizes level 0 for %s', (_, diskBytes, memoryBytes, level0CompactionTables, level0SlowdownTables) => {
    const options = treeOptions(new Prng(1), diskBytes, memoryBytes);
    expect(options).toMatchObject({ level0CompactionTables, level0SlowdownTables });
  });
});
