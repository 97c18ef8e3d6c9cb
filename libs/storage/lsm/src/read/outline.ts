import { compareBytes } from '@holdfast/io';
import { RECORD_HEAD_BYTES } from '../memtable/record.ts';
import type { Memtable } from '../memtable/memtable.ts';
import type { Table } from '../cache/table-cache.ts';
import type { View } from './view.ts';
import { countEntries, Part, PARTS } from '../table/table-part.ts';

/** A key of an interval, and the approximate number of versions between it and the previous one. */
export interface OutlinePoint {
  readonly key: Uint8Array;
  readonly entries: number;
  /** Those of them that are puts, and the newest version of their key in their table or memtable. */
  readonly values: number;
}

/** By default, the largest number of points from one memtable, and from all tables together. */
const POINTS_MAX = 1024;

/**
 * An estimate of what is in `[start, end)`, without reading the disk: keys in order, from the leaves of memtables and
 * the indexes of open tables. Old versions count, and a table that is not open is one point.
 */
export function sampleOutline(
  view: View,
  start: Uint8Array,
  end: Uint8Array,
  pointsMax: number = POINTS_MAX,
): readonly OutlinePoint[] {
  const points: OutlinePoint[] = [];
  for (const memtable of view.memtables) addMemtable(points, memtable, pointsMax, start, end);
  const tables = [...view.version.tables()].filter(
    ({ meta }) => compareBytes(meta.largestKey, start) >= 0 && compareBytes(meta.smallestKey, end) < 0,
  );
  const blocks = tables.reduce((sum, { reader }) => sum + (reader?.index.blocks ?? 1), 0);
  const step = Math.max(1, Math.ceil(blocks / pointsMax));
  for (const table of tables) addTable(points, table, step, start, end);
  return points.sort((a, b) => compareBytes(a.key, b.key));
}

function addMemtable(
  points: OutlinePoint[],
  { arena, tree }: Memtable,
  pointsMax: number,
  start: Uint8Array,
  end: Uint8Array,
): void {
  const { bytes, words } = arena;
  const step = Math.ceil(tree.count / pointsMax);
  let [entries, values] = [0, 0];
  for (const leaf of tree.summarizeLeaves()) {
    entries += leaf.entries;
    values += leaf.values;
    if (entries < step) continue;
    const address = leaf.first;
    const keyAt = address + RECORD_HEAD_BYTES;
    const key = bytes.subarray(keyAt, keyAt + words[address >>> 2]!);
    if (compareBytes(key, start) >= 0 && compareBytes(key, end) < 0)
      points.push({ key: key.slice(), entries, values });
    [entries, values] = [0, 0];
  }
}

function addTable(
  points: OutlinePoint[],
  { meta, reader }: Table,
  step: number,
  start: Uint8Array,
  end: Uint8Array,
): void {
  const isWhole = compareBytes(meta.smallestKey, start) >= 0 && compareBytes(meta.largestKey, end) < 0;
  if (reader === undefined) {
    const key = isWhole ? meta.largestKey : start;
    const share = isWhole ? 1 : 1 / 2;
    points.push({ key, entries: share * meta.entries, values: share * countEntries(meta, Part.values) });
    return;
  }
  const { index } = reader;
  for (const part of PARTS) {
    const [first, last] = [index.partStart(part), index.partEnd(part)];
    for (let block = first; block < last; block += step) {
      const key = index.separator(block);
      if (compareBytes(key, start) < 0 || compareBytes(key, end) >= 0) continue;
      const entries = (countEntries(meta, part) * Math.min(step, last - block)) / (last - first);
      points.push({ key, entries, values: part === Part.values ? entries : 0 });
    }
  }
}
