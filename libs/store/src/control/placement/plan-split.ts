import { compareBytes, EMPTY_BYTES, equalBytes } from '@holdfast/io';
import { isKeyOfNextRevision } from '@holdfast/wire';
import { dataKey, decodeKeyspaceId } from '../../base/tree-keys.ts';
import type { SplitLimits } from '../../base/settings.ts';

/** Where a range is split, and why. */
export interface SplitPlan {
  /** Tree key; undefined: no key would help. */
  readonly key: Uint8Array | undefined;
  readonly reason: string;
}

/** Keys that stand for equally many operations each. */
export interface WeightedKeys {
  readonly keys: readonly Uint8Array[];
  /** Operations of all of them together. */
  readonly count: number;
}

/** A range that holds several keyspaces is split between them at this fraction of the size. */
const SHARED_FRACTION = 1 / 8;
/** Smallest share of the operations that each half must get. A range with one hot key cannot be split so. */
const SHARE_MIN = 0.25;

/**
 * A range with several keyspaces is split between them when it has more indexes. Every change of an index costs time for each of the
 * others, and `RANGE_INDEXES_MAX` must not be reached while the split is in progress.
 */
export const SHARED_INDEXES_MAX = 256;

/** Splits a range with too many indexes. New keyspaces are the last ones, so the left half is as large as it may be. */
export function planByIndexes(
  start: Uint8Array,
  end: Uint8Array,
  indexes: readonly { readonly keyspace: number }[],
): SplitPlan | undefined {
  if (indexes.length <= SHARED_INDEXES_MAX) return undefined;
  const keyspaces = indexes.map(({ keyspace }) => keyspace).sort((a, b) => a - b);
  const key = dataKey(keyspaces[Math.max((3 * SHARED_INDEXES_MAX) / 4, keyspaces.length >> 1)], EMPTY_BYTES);
  return isInside(start, end, key) ? { key, reason: `it has ${indexes.length} indexes` } : undefined;
}

/** Separates a keyspace that names the zone of its leaders from its neighbours, unless they name the same one. */
export function planByZones(
  start: Uint8Array,
  end: Uint8Array,
  zones: ReadonlyMap<number, string>,
): SplitPlan | undefined {
  if (zones.size === 0 || !isShared(start, end)) return undefined;
  for (const [keyspace, zone] of zones) {
    for (const [right, neighbour] of [
      [keyspace, keyspace - 1],
      [keyspace + 1, keyspace + 1],
    ]) {
      if (zones.get(neighbour) === zone) continue;
      const key = dataKey(right, EMPTY_BYTES);
      if (isInside(start, end, key)) return { key, reason: `keyspace ${keyspace} is led in zone ${zone}` };
    }
  }
  return undefined;
}

/** The size at which a range with these bounds is split. */
export function sizeLimit(start: Uint8Array, end: Uint8Array, { bytesMax }: SplitLimits): number {
  return isShared(start, end) ? bytesMax * SHARED_FRACTION : bytesMax;
}

/**
 * Splits a range that is too large. A keyspace that has grown gets ranges of its own before it is divided itself.
 *
 * @param middle about half of the bytes are before this key
 */
export function planBySize(
  start: Uint8Array,
  end: Uint8Array,
  middle: Uint8Array,
  bytes: number,
): SplitPlan | undefined {
  const keyspace = decodeKeyspaceId(middle);
  const size = `${Math.round(bytes / 2 ** 20)} MiB`;
  for (const bound of [dataKey(keyspace, EMPTY_BYTES), dataKey(keyspace + 1, EMPTY_BYTES)]) {
    if (isInside(start, end, bound)) {
      return { key: bound, reason: `keyspace ${keyspace} has grown: its range has ${size}` };
    }
  }
  return isInside(start, end, middle) ? { key: middle, reason: `it has ${size}` } : undefined;
}

/** Splits a range with too many operations per second at the key that halves them. */
export function planByLoad(
  start: Uint8Array,
  end: Uint8Array,
  perSecond: number,
  samples: readonly WeightedKeys[],
): SplitPlan {
  const all = samples
    .flatMap(({ keys, count }) => keys.map((key) => ({ key, weight: count / keys.length })))
    .sort((a, b) => compareBytes(a.key, b.key));
  const total = all.reduce((sum, { weight }) => sum + weight, 0);
  let best: Uint8Array | undefined;
  let bestShare = 0;
  let before = 0;
  for (const [i, { key, weight }] of all.entries()) {
    const share = Math.min(before, total - before) / total;
    const isBound = i > 0 && !equalBytes(all[i - 1]!.key, key) && isInside(start, end, key);
    // A range that began at such a key would get the writes of keys that are before it.
    if (isBound && !isKeyOfNextRevision(key) && share > bestShare) [best, bestShare] = [key, share];
    before += weight;
  }
  const load = `it has ${Math.round(perSecond)} operations per second`;
  return bestShare >= SHARE_MIN
    ? { key: best, reason: load }
    : { key: undefined, reason: `${load}, most of them on one key` };
}

function isInside(start: Uint8Array, end: Uint8Array, key: Uint8Array): boolean {
  return compareBytes(start, key) < 0 && compareBytes(key, end) < 0;
}

/** Whether a range with these bounds has several keyspaces. */
export function isShared(start: Uint8Array, end: Uint8Array): boolean {
  return compareBytes(dataKey(decodeKeyspaceId(start) + 1, EMPTY_BYTES), end) < 0;
}
