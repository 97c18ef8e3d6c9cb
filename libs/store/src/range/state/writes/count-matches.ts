import { compareBytes, intersection, isWithin, type KeyInterval, type RangeId } from '@holdfast/io';
import type { Lookup, Reads } from '@holdfast/lsm';
import { type Pacing, RowFilter } from '@holdfast/expression';
import type { ReadSpan, SeenMatches } from '@holdfast/wire';
import { dataKey, decodeKeyspaceId, encodeEntryKey, ENTRY_PREFIX_BYTES } from '../../../base/tree-keys.ts';
import { EntryRowKeys } from '../indexes/entry-row-key.ts';
import type { RangeIndex } from '../indexes/range-index.ts';
import { toRow } from './document-work.ts';

/** As shifts: each 2 KiB of a row, and each 4,096 steps of its condition, count as one more read. */
const READ_BYTES_SHIFT = 11;
const READ_STEPS_SHIFT = 12;
/** The steps of a `WorkBudget` to read a row or an entry. */
const READ_STEPS = 200;

/** The rows of a range and the entries of its indexes in one state. */
export interface CountedRows {
  readonly tree: Pick<Reads, 'iterator' | 'get'>;
  /** Undefined for the latest state. */
  readonly revision: number | undefined;
  /** Rows that have expired by then are absent: milliseconds since 1970. */
  readonly nowMs: number;
  /** The range whose space has the entries; undefined if none has all of them. */
  readonly space: RangeId | undefined;
  readonly indexes: readonly RangeIndex[];
  readonly pacing: Pacing;
}

/** Where counting ends without a result. */
export interface CountLimits {
  /** A matching row above this revision. */
  readonly revisionMax: number;
  readonly readsMax: number;
}

/**
 * Counts the rows that the spans lead to and the filter accepts. The result is equal on all replicas, so neither expired rows nor
 * the entries of other rows count as reads: replicas need not have the same ones.
 *
 * @param bounds the tree keys of the rows, in one keyspace
 * @returns undefined at one of the limits, and if an index is not complete in this state
 */
export async function countMatches(
  rows: CountedRows,
  bounds: KeyInterval,
  { spans, filter: encoded }: Pick<SeenMatches, 'spans' | 'filter'>,
  { revisionMax, readsMax }: CountLimits,
): Promise<Pick<SeenMatches, 'count' | 'reads'> | undefined> {
  const { tree, revision, nowMs, pacing } = rows;
  const keyspace = decodeKeyspaceId(bounds.start);
  const filter = new RowFilter(encoded);
  let [count, reads, chargedSteps] = [0, 0, 0];
  /** Returns whether to go on. */
  const visit = (key: Uint8Array, found: Lookup, entries: number): boolean => {
    const row = toRow(key, found);
    if (row === undefined || (row.expiresAtMs !== 0 && row.expiresAtMs <= nowMs)) return true;
    const before = filter.steps;
    const isMatch = filter.accepts(row);
    reads += 1 + entries + (row.end >>> READ_BYTES_SHIFT) + ((filter.steps - before) >>> READ_STEPS_SHIFT);
    if (isMatch) count++;
    return reads <= readsMax && !(isMatch && found.revision > revisionMax);
  };
  for (const span of spans) {
    const opened = open(rows, bounds, span);
    if (opened === undefined) return undefined;
    const { interval, rowKeys } = opened;
    if (compareBytes(interval.start, interval.end) >= 0) continue;
    const cursor = tree.iterator({ ...interval, ...(revision !== undefined && { revision }) });
    try {
      while (cursor.next() || (await cursor.load())) {
        if (rowKeys === undefined) {
          if (!visit(cursor.key, cursor, 0)) return undefined;
        } else {
          const key = dataKey(keyspace, rowKeys.of(cursor.key.subarray(ENTRY_PREFIX_BYTES)));
          const lookup = isWithin(bounds, key) ? tree.get(key, revision) : undefined;
          // What the tree returns can be a view that is not valid after a turn.
          const visitFound = (found: Lookup | undefined): boolean =>
            found === undefined || visit(key, found, 1);
          if (!(lookup instanceof Promise ? await lookup.then(visitFound) : visitFound(lookup)))
            return undefined;
        }
        pacing.charge(READ_STEPS + filter.steps - chargedSteps);
        chargedSteps = filter.steps;
        if (pacing.isOver) await pacing.wait();
      }
    } finally {
      cursor.close();
    }
    pacing.charge(READ_STEPS);
    if (pacing.isOver) await pacing.wait();
  }
  return { count, reads };
}

/** The tree keys of a span. Undefined if its index is not complete. */
function open(
  { space, indexes, revision = Number.POSITIVE_INFINITY }: CountedRows,
  bounds: KeyInterval,
  { index: id, start, end }: ReadSpan,
): { readonly interval: KeyInterval; readonly rowKeys?: EntryRowKeys } | undefined {
  const keyspace = decodeKeyspaceId(bounds.start);
  if (id === undefined)
    return {
      interval: intersection(bounds, { start: dataKey(keyspace, start), end: dataKey(keyspace, end) }),
    };
  const index = indexes.find((one) => one.id === id && one.keyspace === keyspace);
  if (space === undefined || index?.state !== 'ready' || index.completeAt > revision) return undefined;
  return {
    interval: { start: encodeEntryKey(space, id, start), end: encodeEntryKey(space, id, end) },
    rowKeys: new EntryRowKeys(index.fields),
  };
}
