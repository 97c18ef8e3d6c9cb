import { copyBytes } from '@holdfast/io';
import { OpKind, type ScanRowsReader } from '@holdfast/wire';
import type { ScanOperation } from './operation.ts';
import type { OpResult } from './op-result.ts';

export interface RowInterval {
  readonly start: Uint8Array;
  /** The key after the last; empty = to the end of the keyspace. */
  readonly end: Uint8Array;
  /** From the last key to the first. */
  readonly reverse?: boolean;
  /** Most rows. Default: all. */
  readonly limit?: number;
}

type Page = Pick<ScanOperation, 'kind' | 'keyspaceId' | 'key' | 'endKey' | 'reverse' | 'limit'>;

/**
 * Reads an interval page by page. All pages are of one keyspace, even if its name is reused in between.
 *
 * @param scan executes the operation of one page
 * @param take receives the reader at each row in turn
 */
export async function readInterval(
  { start, end, reverse = false, limit = Number.POSITIVE_INFINITY }: RowInterval,
  scan: (page: Page) => Promise<OpResult>,
  take: (row: ScanRowsReader) => void,
): Promise<void> {
  let [key, endKey, left] = [start, end, limit];
  let keyspaceId: number | undefined;
  while (left > 0) {
    const pageLimit = Number.isFinite(left) ? left : undefined;
    const page: OpResult = await scan({
      kind: OpKind.scan,
      keyspaceId,
      key,
      endKey,
      reverse,
      limit: pageLimit,
    });
    ({ keyspaceId } = page);
    const rows = page.rows();
    for (; rows.next(); left--) take(rows);
    if (page.resumeKey === undefined) return;
    if (reverse) endKey = copyBytes(page.resumeKey);
    else key = copyBytes(page.resumeKey);
  }
}
