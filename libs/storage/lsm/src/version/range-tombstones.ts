import { compareBytes } from '@holdfast/io';
import { compareRanges } from '../read/compare.ts';

/** Every version at or below `revision` of the keys in `[start, end)` is deleted. */
export interface RangeTombstone {
  readonly start: Uint8Array;
  /** Undefined: unbounded. */
  readonly end: Uint8Array | undefined;
  readonly revision: number;
  /**
   * Set when the horizon has passed `revision`: from then on compactions drop covered versions, whatever the horizon is
   * later, so tables with this number or a greater one have none.
   */
  readonly appliedFrom?: number;
}

interface TableRange {
  readonly number: number;
  readonly revisionMin: number;
  readonly revisionMax: number;
  readonly smallestKey: Uint8Array;
  readonly largestKey: Uint8Array;
}

/**
 * The greatest revision of a range tombstone at or below `revision` that covers the key; -1 when there is none. A
 * linear search, because the list is empty or short: bulk deletions that compaction has not finished.
 */
export function coveringRevision(
  tombstones: readonly RangeTombstone[],
  key: Uint8Array,
  keyStart: number,
  keyEnd: number,
  revision: number,
): number {
  let covering = -1;
  for (const tombstone of tombstones) {
    if (tombstone.revision > revision || tombstone.revision <= covering) continue;
    const { start, end } = tombstone;
    if (compareRanges(start, 0, start.length, key, keyStart, keyEnd) > 0) continue;
    if (end !== undefined && compareRanges(end, 0, end.length, key, keyStart, keyEnd) <= 0) continue;
    covering = tombstone.revision;
  }
  return covering;
}

/** Whether the tombstone deletes every version of the table for all valid readers. */
export function coversTable(tombstone: RangeTombstone, table: TableRange): boolean {
  const { start, end, revision, appliedFrom } = tombstone;
  return (
    appliedFrom !== undefined &&
    table.revisionMax <= revision &&
    compareBytes(start, table.smallestKey) <= 0 &&
    (end === undefined || compareBytes(table.largestKey, end) < 0)
  );
}

/** Whether the table can have a version that the tombstone deletes. If no table can, the tombstone can be dropped. */
export function mayHoldCovered(tombstone: RangeTombstone, table: TableRange): boolean {
  const { start, end, revision, appliedFrom } = tombstone;
  return (
    (appliedFrom === undefined || table.number < appliedFrom) &&
    table.revisionMin <= revision &&
    compareBytes(start, table.largestKey) <= 0 &&
    (end === undefined || compareBytes(end, table.smallestKey) > 0)
  );
}
