import { crc32 } from '@holdfast/io';

/** One of `total` disjoint parts of a keyspace, from 0. It does not depend on the ranges, which can split between two pages. */
export interface ScanSegment {
  readonly index: number;
  readonly total: number;
}

/** The value of a scan with a segment: its index and the total, each a u32, little-endian. */
export const SCAN_SEGMENT_BYTES = 8;
const SLASH = 0x2f;

/** The CRC-32 of a key up to its first slash decides, so a partition of a table is in one segment. */
export function isInSegment(key: Uint8Array, { index, total }: ScanSegment): boolean {
  const slash = key.indexOf(SLASH);
  return crc32(key, 0, slash < 0 ? key.length : slash) % total === index;
}
