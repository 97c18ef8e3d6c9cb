import { INDEX_FIELDS_MAX } from '@holdfast/index';
import { compareBytes, countWhile, isOneKey, type KeyInterval } from '@holdfast/io';

/** Statistics of a sorted set of keys: the rows of a keyspace, or the entries of an index. */
export interface KeyStatistics {
  /** Total number of keys. */
  readonly count: number;
  /** Evenly distributed keys in order: the bounds of a histogram with bars of equal height. */
  readonly sample: readonly Uint8Array[];
  /** For an index: the average number of entries that are equal in the first field, in the first two fields, and so on. */
  readonly perValue: readonly number[];
}

/** Replaces statistics that a caller must not learn. It assumes selective indexes and a large keyspace. */
export const UNKNOWN: KeyStatistics = {
  count: 1_000_000,
  sample: [],
  perValue: Array.from({ length: INDEX_FIELDS_MAX }, () => 10),
};

/** The same for an index. An interval of its values, which is estimated as half of them, is assumed to fit into one page. */
export const UNKNOWN_ENTRIES: KeyStatistics = { ...UNKNOWN, count: 1000 };

/** For an index that must be searched in as many fields as possible: each further one outweighs any number of intervals. */
export const SELECTIVE_ENTRIES: KeyStatistics = {
  ...UNKNOWN,
  perValue: UNKNOWN.perValue.map((_, i) => 1e-4 ** i),
};

/** Estimates the number of keys in the spans. @param equalFields fields of the index with a single value in each span */
export function estimateKeys(
  { count, sample, perValue }: KeyStatistics,
  spans: readonly KeyInterval[],
  equalFields = 0,
): number {
  if (count === 0) return 0;
  let estimate = 0;
  for (const { start, end } of spans) {
    if (isOneKey(start, end)) {
      estimate++;
      continue;
    }
    const inside = rankIn(sample, end) - rankIn(sample, start);
    // A span between two sample keys is smaller than a bar: it is estimated by the entries per value, or as half a bar.
    const bar = count / (sample.length + 1);
    const least = equalFields > 0 ? (perValue[equalFields - 1] ?? 1) : bar / 2;
    estimate += Math.max(inside * bar, Math.min(least, Math.max(bar, 1)));
  }
  return Math.min(count, estimate);
}

/** The number of sample keys before `key`. */
export function rankIn(sample: readonly Uint8Array[], key: Uint8Array): number {
  return countWhile(sample, (one) => compareBytes(one, key) < 0);
}
