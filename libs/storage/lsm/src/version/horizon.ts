import { compareBytes } from '@holdfast/io';
import { compareRanges } from '../read/compare.ts';
import type { TableMeta } from '../table/table-info.ts';

/** The keys in `[start, end)` have this horizon instead of that of the tree. Range tombstones ignore it. */
export interface HorizonHold {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly revision: number;
}

/** For each key, the revision below which readers may miss versions. */
export interface Horizon {
  readonly horizon: number;
  /** In key order, and each below `horizon`. Two intervals of one tree are equal or disjoint, also at different times. */
  readonly holds?: readonly HorizonHold[] | undefined;
}

export const NO_HORIZON: Horizon = { horizon: 0 };

/** The horizon of the key in `key[keyStart .. keyEnd)`. */
export function horizonOfKey(
  { horizon, holds }: Horizon,
  key: Uint8Array,
  keyStart = 0,
  keyEnd: number = key.length,
): number {
  if (holds === undefined) return horizon;
  for (let low = 0, high = holds.length; low < high;) {
    const middle = (low + high) >>> 1;
    const { start, end, revision } = holds[middle]!;
    if (compareRanges(key, keyStart, keyEnd, start, 0, start.length) < 0) high = middle;
    else if (compareRanges(key, keyStart, keyEnd, end, 0, end.length) >= 0) low = middle + 1;
    else return revision;
  }
  return horizon;
}

/** Whether all versions of a table are at or below the horizons of their keys. */
export function hasPassed({ horizon, holds }: Horizon, table: TableMeta): boolean {
  const { revisionMax, smallestKey, largestKey } = table;
  const isHeld = ({ start, end, revision }: HorizonHold): boolean =>
    revisionMax > revision && compareBytes(start, largestKey) <= 0 && compareBytes(smallestKey, end) < 0;
  return revisionMax <= horizon && holds?.some(isHeld) !== true;
}

/** For each key, the higher of two horizons. So a hold never brings back what may have been dropped. */
export function higherHorizon(a: Horizon, b: Horizon): Horizon {
  const horizon = Math.max(a.horizon, b.horizon);
  const holds = [...(a.holds ?? []), ...(b.holds ?? [])]
    .sort((x, y) => compareBytes(x.start, y.start))
    .filter(({ start }, i, all) => i === 0 || compareBytes(all[i - 1]!.start, start) < 0)
    .map(({ start, end }) => ({
      start,
      end,
      revision: Math.max(horizonOfKey(a, start), horizonOfKey(b, start)),
    }))
    .filter(({ revision }) => revision < horizon);
  return holds.length === 0 ? { horizon } : { horizon, holds };
}
