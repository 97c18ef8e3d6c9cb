import { EMPTY_BYTES } from '@holdfast/io';
import { expect, it } from 'vitest';
import type { PickVersion } from '../compaction/pick-compaction.ts';
import { LEVEL_COUNT } from '../limits.ts';
import { spaceNeeded } from './space-needed.ts';

const LIMITS = { level0CompactionTables: 4, levelBaseBytes: 1_000, levelRatio: 10, canMove: () => true };
const TABLE_BYTES = 10;

/** @param sizes bytes of one table in each given level */
function needed(memtableBytes: number, sizes: Readonly<Record<number, number>>): number {
  const rest = {
    number: 1,
    binding: 0,
    entries: 1,
    tombstones: 0,
    rawBytes: 0,
    revisionMin: 1,
    revisionMax: 1,
  };
  const table = (fileBytes: number) => ({
    isCompacting: false,
    shadowedReads: 0,
    meta: { ...rest, fileBytes, smallestKey: EMPTY_BYTES, largestKey: EMPTY_BYTES },
  });
  const levels = Array.from({ length: LEVEL_COUNT }, (_, level) =>
    sizes[level] === undefined ? [] : [table(sizes[level])],
  );
  const version: PickVersion = { levels, rangeTombstones: [] };
  return spaceNeeded(version, memtableBytes, TABLE_BYTES, LIMITS);
}

it('is nothing for an empty tree', () => {
  expect(needed(0, {})).toBe(0);
});

it('is a flush, and the merge behind it', () => {
  expect(needed(100, {})).toBe(200);
  expect(needed(100, { 0: 300, [LEVEL_COUNT - 1]: 500 })).toBe(100 + 100 + 300 + 500);
});

it('is a merge of deeper levels when that is more, and never more than there is', () => {
  expect(needed(0, { 4: 5, 5: 7, 6: 50_000 })).toBe(24 * TABLE_BYTES);
});
