/** Parallel scans, in which the nodes drop the rows of other segments (ADR 0133). */
import type { ScanSegment } from '@holdfast/wire';
import { PAGE_BYTES_MAX } from '../limits.ts';

/** A page of a segment ends after so many batches, however few of their rows belong to it. */
export const SEGMENT_BATCHES = 4;
/** The first batch from an index is small, because each row that does not fit into the page has cost one read for every segment. */
export const SEGMENT_FIRST_ROWS = 64;
/** One in so many rows of an index is returned to every segment, so that a page without items has a key to end with. */
const SAMPLED_ROWS = 8191;
/** Up to so many segments share the charge for reading an index. More would let a caller read almost for free. */
const SHARING_SEGMENTS = 16;

/** Marks the row that ends a page. It is the last one of a batch, so the next page receives no row again. */
export async function* markPageEnd<Row extends { readonly value: { readonly length: number } }>(
  batches: AsyncIterable<readonly Row[]>,
): AsyncGenerator<readonly Row[]> {
  let [count, bytes] = [0, 0];
  for await (const rows of batches) {
    bytes += rows.reduce((sum, { value }) => sum + value.length, 0);
    const isLast = ++count >= SEGMENT_BATCHES || bytes >= PAGE_BYTES_MAX / 2;
    yield rows.map((row, i) => (isLast && i === rows.length - 1 ? { ...row, endsPage: true } : row));
  }
}

/** `isInSegment` as a condition of a statement, with the sampled rows. @param key the column */
export function formatSegmentTest(key: string, { index, total }: ScanSegment): string {
  return `(CRC32(SPLIT_PART(${key}, '/', 1)) % ${total} = ${index} OR CRC32(${key}) % ${SAMPLED_ROWS} = 0)`;
}

/** The part of the reads of a statement that is charged to its caller. */
export function shareReads(reads: number, segment: ScanSegment | undefined): number {
  return reads / Math.min(segment?.total ?? 1, SHARING_SEGMENTS);
}
