import type { KeyInterval } from '@holdfast/io';

/**
 * The ranges of a cluster in the map for clients, in bytes: their bounds, and 128 bytes each. A range is not split beyond it, so
 * that the map fits into a frame. That allows 60,000 ranges with short bounds, and 1,000 with the longest.
 */
export const MAP_RANGE_BYTES_MAX: number = 8 * 1024 * 1024;
const RANGE_BYTES = 128;

/** Whether the map can have another range that begins at `key`. @param ranges those that the node knows; they may lag a little */
export function hasRoomInMap(ranges: Iterable<KeyInterval>, key: Uint8Array): boolean {
  let bytes = RANGE_BYTES + 2 * key.length;
  for (const { start, end } of ranges) bytes += RANGE_BYTES + start.length + end.length;
  return bytes <= MAP_RANGE_BYTES_MAX;
}
