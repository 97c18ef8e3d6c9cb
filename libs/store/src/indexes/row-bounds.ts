import { EMPTY_BYTES, intersection, type KeyInterval } from '@holdfast/io';
import type { RangeDescriptor } from '../range/descriptor.ts';
import { dataKey } from '../tree-keys.ts';

/** The rows of a keyspace in a range. */
export function rowBoundsOf(
  { start, end }: Pick<RangeDescriptor, 'start' | 'end'>,
  keyspace: number,
): KeyInterval {
  return intersection(
    { start: dataKey(keyspace, EMPTY_BYTES), end: dataKey(keyspace + 1, EMPTY_BYTES) },
    { start, end },
  );
}
