import { compareBytes, EMPTY_BYTES, countWhile } from '@holdfast/io';
import { dataKey, decodeKeyspaceId } from '../../base/tree-keys.ts';
import type { SplitLimits } from '../../base/settings.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import { weighDefinitions } from '../../range/state/descriptor-limits.ts';

/** Where a range is split, and why. */
export interface SplitPlan {
  /** Tree key; undefined: no key would help. */
  readonly key: Uint8Array | undefined;
  readonly reason: string;
}

/** A range that holds several keyspaces is split between them at this fraction of the size. */
const SHARED_FRACTION = 1 / 8;

/**
 * A range with several keyspaces is split between them when it has more indexes, or more than 4 KiB of indexes and schemas for each of
 * that many. Every change of a definition costs time for each of the others.
 */
export const SHARED_INDEXES_MAX = 256;

/** Splits a range with too many indexes and schemas. New keyspaces are the last ones, so the left half is as large as it may be. */
export function planByDefinitions(
  descriptor: Pick<RangeDescriptor, 'start' | 'end' | 'indexes' | 'schemas'>,
): SplitPlan | undefined {
  const weight = weighDefinitions(descriptor);
  if (weight <= SHARED_INDEXES_MAX) return undefined;
  const { start, end, indexes, schemas = [] } = descriptor;
  const keyspaces = [...indexes, ...schemas].map(({ keyspace }) => keyspace).sort((a, b) => a - b);
  const fitsLeft = (last: number): boolean => {
    const isLeft = ({ keyspace }: { readonly keyspace: number }): boolean => keyspace <= last;
    const left = weighDefinitions({ indexes: indexes.filter(isLeft), schemas: schemas.filter(isLeft) });
    return left <= Math.max((3 * SHARED_INDEXES_MAX) / 4, weight / 2);
  };
  const first = keyspaces[countWhile(keyspaces, fitsLeft)];
  const key = [first, first + 1]
    .map((id) => dataKey(id, EMPTY_BYTES))
    .find((bound) => isInside(start, end, bound));
  return key && { key, reason: `it has ${indexes.length} indexes and ${schemas.length} schemas` };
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
  // A split copies the index entries of its right half, so the later keyspaces leave first. Often, the rest is then small enough.
  for (const bound of [dataKey(keyspace + 1, EMPTY_BYTES), dataKey(keyspace, EMPTY_BYTES)]) {
    if (isInside(start, end, bound)) {
      return { key: bound, reason: `keyspace ${keyspace} has grown: its range has ${size}` };
    }
  }
  return isInside(start, end, middle) ? { key: middle, reason: `it has ${size}` } : undefined;
}

function isInside(start: Uint8Array, end: Uint8Array, key: Uint8Array): boolean {
  return compareBytes(start, key) < 0 && compareBytes(key, end) < 0;
}

/** Whether a range with these bounds has several keyspaces. */
export function isShared(start: Uint8Array, end: Uint8Array): boolean {
  return compareBytes(dataKey(decodeKeyspaceId(start) + 1, EMPTY_BYTES), end) < 0;
}
