import { assert } from '@holdfast/io';
import type { TreeOptions } from './options.ts';

/** Smallest budget for {@link optionsForMemory}. Below it, buffers of fixed size would exceed the budget. */
export const MEMORY_BUDGET_BYTES_MIN: number = 16 * 2 ** 20;

/**
 * Options of a tree that uses at most about `bytes` of memory, whatever it stores. The budget covers memtables, cached
 * blocks, indexes and filters of open tables, and the needs of one flush and one compaction. Tables are not mapped: the
 * kernel can reclaim mapped pages at any time, but they count as resident memory.
 */
export function optionsForMemory(bytes: number): TreeOptions {
  assert(bytes >= MEMORY_BUDGET_BYTES_MIN, 'a memory budget is at least MEMORY_BUDGET_BYTES_MIN');
  const part = Math.floor(bytes / 32);
  return {
    // One is filled, one waits or is being written, one is spare, and their indexes.
    memtableBytes: 2 * part,
    memtableQueueMax: 1,
    blockCacheBytes: 6 * part,
    tableMemoryBytes: 4 * part,
    mmap: false,
  };
}
