import { compareBytes, type KeyInterval } from '@holdfast/io';
import type { Table } from '../cache/table-cache.ts';
import { RECORD_HEAD_BYTES } from '../memtable/record.ts';
import type { Memtable } from '../memtable/memtable.ts';
import type { View } from './view.ts';

/** Places of one table or memtable that are sampled. */
const POINTS_MAX = 64;

/**
 * About how many bytes each span takes, in tables and in memory, old versions included. Nothing is read from the disk.
 * @param spans in the order of their keys, without overlap
 */
export function spanBytes(view: View, spans: readonly KeyInterval[]): Float64Array {
  const bytes = new Float64Array(spans.length);
  const add = (key: Uint8Array, amount: number): void => {
    const span = findSpan(spans, key);
    if (span >= 0) bytes[span] += amount;
  };
  if (spans.length === 0) return bytes;
  const [{ start }, { end }] = [spans[0]!, spans.at(-1)!];
  for (const memtable of view.memtables) addMemtable(memtable, add);
  for (const table of view.version.tables()) {
    const { smallestKey, largestKey, fileBytes } = table.meta;
    // A search calls this many times for ever smaller spans, so it must not sample all tables of a node.
    if (compareBytes(largestKey, start) < 0 || compareBytes(smallestKey, end) >= 0) continue;
    const first = findSpan(spans, smallestKey);
    // Most tables lie in one span.
    if (first >= 0 && first === findSpan(spans, largestKey)) bytes[first] += fileBytes;
    else if (table.reader !== undefined) addTable(table.meta, table.reader, add);
    else addClosed(bytes, spans, table.meta);
  }
  return bytes;
}

/** The span that holds the key, or -1. */
function findSpan(spans: readonly KeyInterval[], key: Uint8Array): number {
  let low = 0;
  let high = spans.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes(spans[middle]!.start, key) <= 0) low = middle + 1;
    else high = middle;
  }
  const span = low - 1;
  return span >= 0 && compareBytes(key, spans[span]!.end) < 0 ? span : -1;
}

type Add = (key: Uint8Array, bytes: number) => void;

function addMemtable({ arena, tree, top }: Memtable, add: Add): void {
  if (tree.count === 0) return;
  const { bytes, words } = arena;
  const step = Math.ceil(tree.count / POINTS_MAX);
  let entries = 0;
  let address = 0;
  const addSample = (): void => {
    const keyAt = address + RECORD_HEAD_BYTES;
    add(bytes.subarray(keyAt, keyAt + words[address >>> 2]!), (top * entries) / tree.count);
    entries = 0;
  };
  for (const leaf of tree.leaves()) {
    entries += leaf.length;
    address = leaf[0]!;
    if (entries >= step) addSample();
  }
  if (entries > 0) addSample();
}

/** Where its keys lie is not known before it is opened: every span that it touches gets the same part. */
function addClosed(
  bytes: Float64Array,
  spans: readonly KeyInterval[],
  { smallestKey, largestKey, fileBytes }: Table['meta'],
): void {
  const touched = [...spans.keys()].filter((i) => {
    const { start, end } = spans[i]!;
    return compareBytes(largestKey, start) >= 0 && compareBytes(smallestKey, end) < 0;
  });
  for (const span of touched) bytes[span]! += fileBytes / touched.length;
}

function addTable({ fileBytes }: Table['meta'], { index }: NonNullable<Table['reader']>, add: Add): void {
  const points = Math.min(index.blocks, POINTS_MAX);
  for (let point = 0; point < points; point++) {
    const block = Math.floor((point * index.blocks) / points);
    add(index.separator(block), fileBytes / points);
  }
}
