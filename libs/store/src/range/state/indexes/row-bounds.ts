import { EMPTY_BYTES, intersection, type KeyInterval } from '@holdfast/io';
import type { RangeDescriptor } from '../descriptor.ts';
import { dataKey } from '../../../base/tree-keys.ts';

/** The tree keys of an interval of user keys. An empty end is that of the keyspace. */
export function toTreeInterval(keyspace: number, start: Uint8Array, end: Uint8Array): KeyInterval {
  return {
    start: dataKey(keyspace, start),
    end: end.length === 0 ? dataKey(keyspace + 1, EMPTY_BYTES) : dataKey(keyspace, end),
  };
}

/** The rows of a keyspace in a range. */
export function keyspaceRowBounds(
  { start, end }: Pick<RangeDescriptor, 'start' | 'end'>,
  keyspace: number,
): KeyInterval {
  return intersection(
    { start: dataKey(keyspace, EMPTY_BYTES), end: dataKey(keyspace + 1, EMPTY_BYTES) },
    { start, end },
  );
}
