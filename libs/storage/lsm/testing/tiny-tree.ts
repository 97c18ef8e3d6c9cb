import type { TreeOptions } from '../src/tree/options.ts';

/** So small that a few batches cause flushes and merges. */
export const TINY_TREE: TreeOptions = {
  memtableBytes: 4_096,
  blockBytes: 256,
  tableBytes: 1_024,
  levelBaseBytes: 4_096,
  levelRatio: 2,
  level0CompactionTables: 2,
  walSegmentBytes: 4_096,
};
