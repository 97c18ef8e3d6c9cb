import type { Pacing } from '@holdfast/expression';
import { compareBytes, countWhile, isWithin, type KeyInterval, type RangeId } from '@holdfast/io';
import type { Cursor, Reads } from '@holdfast/lsm';
import { dataKey, decodeUserKey, encodeEntryKey, ENTRY_PREFIX_BYTES } from '../../../base/tree-keys.ts';
import { EntryRowKeys } from './entry-row-key.ts';
import type { RangeIndex } from './range-index.ts';
import { RowEntries } from './row-entries.ts';

/** The steps of a `WorkBudget` to read a row or an entry. */
export const READ_STEPS = 200;
/** The steps to compute the entries of a row, beyond its bytes and elements. */
const COMPUTE_STEPS = 8 * READ_STEPS;

/** One state of a tree. */
export interface PacedReads {
  readonly tree: Pick<Reads, 'iterator' | 'get'>;
  /** Undefined for the latest state. */
  readonly revision: number | undefined;
  readonly pacing: Pacing;
}

/** The entries of a complete index for some rows. Both lists are in order, without overlaps. */
export interface EntrySelection {
  readonly space: RangeId;
  readonly index: RangeIndex;
  /** Of the entries. */
  readonly spans: readonly KeyInterval[];
  /** Of the tree keys of the rows. */
  readonly bounds: readonly KeyInterval[];
}

export interface VisibleEntry {
  readonly entry: Uint8Array;
  /** The tree key of its row. */
  readonly row: Uint8Array;
}

/** Yields the steps that it has spent without finding anything that the other way would not have to find too. */
type Search = AsyncGenerator<number, VisibleEntry[] | undefined, undefined>;

/**
 * Returns the selected entries in order. They can be read from the index, stepping over those of other rows, or be computed from the
 * rows. Both ways take turns, and the first to finish has the result. So the work is bounded by a multiple of the selected rows,
 * however many others there are, and no limit is needed whose effect would disclose their number.
 */
export async function readVisibleEntries(
  reads: PacedReads,
  selection: EntrySelection,
): Promise<readonly VisibleEntry[]> {
  const [stored, computed] = [readStored(reads, selection), compute(reads, selection)];
  try {
    for (let lead = 0; ;) {
      const isStoredNext = lead < COMPUTE_STEPS;
      const { done, value } = await (isStoredNext ? stored : computed).next();
      if (done === true) return value as VisibleEntry[];
      lead += isStoredNext ? value : -value;
    }
  } finally {
    await stored.return(undefined);
    await computed.return(undefined);
  }
}

async function* readStored(reads: PacedReads, { space, index, spans, bounds }: EntrySelection): Search {
  const { pacing } = reads;
  const rowKeys = new EntryRowKeys(index.fields);
  const toKey = (entry: Uint8Array): Uint8Array => encodeEntryKey(space, index.id, entry);
  const found: VisibleEntry[] = [];
  for (const cursor of openEach(
    reads,
    spans.map(({ start, end }) => ({ start: toKey(start), end: toKey(end) })),
  )) {
    while (cursor.next() || (await cursor.load())) {
      const entry = cursor.key.subarray(ENTRY_PREFIX_BYTES);
      const row = dataKey(index.keyspace, rowKeys.of(entry));
      if (contains(bounds, row)) found.push({ entry: entry.slice(), row });
      else yield READ_STEPS;
      pacing.charge(READ_STEPS);
      if (pacing.isOver) await pacing.wait();
    }
    if (pacing.isOver) await pacing.wait();
  }
  return found;
}

async function* compute(reads: PacedReads, { index, spans, bounds }: EntrySelection): Search {
  const { pacing } = reads;
  const entries = new RowEntries(index);
  const found: VisibleEntry[] = [];
  for (const cursor of openEach(reads, bounds)) {
    while (cursor.next() || (await cursor.load())) {
      const row = cursor.key.slice();
      for (const { key: entry } of entries.of(decodeUserKey(row), cursor.value))
        if (contains(spans, entry)) found.push({ entry, row });
      const steps = COMPUTE_STEPS + cursor.value.length + entries.elementSteps;
      pacing.charge(steps);
      if (pacing.isOver) await pacing.wait();
      yield steps;
    }
  }
  return found.sort((a, b) => compareBytes(a.entry, b.entry));
}

function* openEach(
  { tree, revision, pacing }: PacedReads,
  intervals: readonly KeyInterval[],
): Generator<Cursor> {
  for (const interval of intervals) {
    if (compareBytes(interval.start, interval.end) >= 0) continue;
    pacing.charge(READ_STEPS);
    const cursor = tree.iterator({ ...interval, ...(revision !== undefined && { revision }) });
    try {
      yield cursor;
    } finally {
      cursor.close();
    }
  }
}

function contains(intervals: readonly KeyInterval[], key: Uint8Array): boolean {
  const next = intervals.at(countWhile(intervals, ({ end }) => compareBytes(end, key) <= 0));
  return next !== undefined && isWithin(next, key);
}
