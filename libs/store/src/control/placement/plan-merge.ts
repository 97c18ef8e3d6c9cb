import { isShared, SHARED_INDEXES_MAX, sizeLimit } from './plan-split.ts';
import type { SplitLimits } from '../../base/settings.ts';

/** What a range has. */
export interface RangeFigures {
  /** Tree keys. */
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly bytes: number;
  /** Operations per second. */
  readonly perSecond: number;
  /** See `weighDefinitions`. Default 0. */
  readonly indexes?: number;
}

/** Neighbours are merged below this fraction of the limits above which a range is split: so neither causes the other. */
const MERGE_FRACTION = 1 / 4;

/** Whether two neighbours like this one can merge. */
export function isSmall(
  { start, end, bytes, perSecond, indexes = 0 }: RangeFigures,
  limits: SplitLimits,
): boolean {
  if (isShared(start, end) && indexes > SHARED_INDEXES_MAX / 4) return false;
  const half = MERGE_FRACTION / 2;
  return bytes <= sizeLimit(start, end, limits) * half && perSecond <= limits.loadMax * half;
}

/** Why a range should be merged into its left neighbour; undefined: it stays. */
export function planMerge(left: RangeFigures, right: RangeFigures, limits: SplitLimits): string | undefined {
  const bytes = left.bytes + right.bytes;
  const perSecond = left.perSecond + right.perSecond;
  const isSmall = bytes <= sizeLimit(left.start, right.end, limits) * MERGE_FRACTION;
  if (!isSmall || perSecond > limits.loadMax * MERGE_FRACTION) return undefined;
  const indexes = (left.indexes ?? 0) + (right.indexes ?? 0);
  if (isShared(left.start, right.end) && indexes > SHARED_INDEXES_MAX / 2) return undefined;
  const size = `${Math.round(bytes / 2 ** 20)} MiB`;
  return `together with the range before it, it has ${size} and ${Math.round(perSecond)} operations per second`;
}
