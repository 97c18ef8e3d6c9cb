import { equalBytes, type KeyInterval, type RangeId } from '@holdfast/io';
import type { Cursor, Tree } from '@holdfast/lsm';
import {
  encodeExportPage,
  type ExportedVersions,
  STORED_ROWS_BYTES_TARGET,
  type StoredRowsBuilder,
} from '@holdfast/wire';
import { readExpiry } from '../../base/stored-value.ts';
import { hasNext } from '../../base/cursor.ts';
import {
  DATA_KEY_PREFIX_BYTES,
  endOfIdempotencyKeys,
  encodeRecordKey,
  LOCAL_HEAD_BYTES,
} from '../../base/tree-keys.ts';

/** Entries that one page leaves out at most, so that its work is limited. */
const LEFT_OUT_MAX = 20_000;

/** The exported versions: those at or below `revision`. */
interface Exported extends ExportedVersions {
  readonly revision: number;
}

/**
 * Exports the rows of `[start, end)`, tree keys of one keyspace, in their storage format as one `ExportPage`.
 *
 * @param rows empty; the page is a view of it
 */
export function exportRows(
  rows: StoredRowsBuilder,
  tree: Pick<Tree, 'iterator'>,
  { start, end }: KeyInterval,
  exported: Exported,
): Promise<Uint8Array> {
  return buildPage(rows, tree, start, end, exported, DATA_KEY_PREFIX_BYTES);
}

/**
 * Exports the records of idempotency keys of a range. Most belong to keys that client libraries have created for a single
 * call, and are over before a restore could use them.
 *
 * @param start idempotency key
 * @param validAtMs records that end earlier are left out, in milliseconds since 1970
 */
export function exportRecords(
  rows: StoredRowsBuilder,
  tree: Pick<Tree, 'iterator'>,
  range: RangeId,
  start: Uint8Array,
  exported: Exported,
  validAtMs: number,
): Promise<Uint8Array> {
  const end = endOfIdempotencyKeys(range);
  const isWanted = ({ kind, value }: Cursor): boolean => {
    // Records are deleted only when they have ended.
    if (kind !== 'put') return false;
    const endsAtMs = readExpiry(value);
    return endsAtMs === 0 || endsAtMs > validAtMs;
  };
  return buildPage(rows, tree, encodeRecordKey(range, start), end, exported, LOCAL_HEAD_BYTES, isWanted);
}

/** @param keySkip length of the key prefix that is not exported */
async function buildPage(
  rows: StoredRowsBuilder,
  tree: Pick<Tree, 'iterator'>,
  start: Uint8Array,
  end: Uint8Array,
  { after, below, revision }: Exported,
  keySkip: number,
  isWanted?: (cursor: Cursor) => boolean,
): Promise<Uint8Array> {
  const versions = after === 0 ? {} : { after, allVersions: true };
  const cursor = tree.iterator({ start, end, revision, isBulk: true, ...versions });
  let isFirstKey = below > 0;
  let leftOut = 0;
  try {
    for (;;) {
      const more = hasNext(cursor);
      // An unnecessary await would cost a turn of the microtask queue per row.
      if (!(typeof more === 'boolean' ? more : await more)) break;
      if (isFirstKey) {
        isFirstKey = equalBytes(cursor.key, start);
        if (isFirstKey && cursor.revision >= below) continue;
      }
      if (rows.byteLength >= STORED_ROWS_BYTES_TARGET || leftOut === LEFT_OUT_MAX) {
        const resume = { key: cursor.key.slice(keySkip), below: cursor.revision + 1 };
        return encodeExportPage(rows, resume);
      }
      if (isWanted?.(cursor) === false) {
        leftOut++;
        continue;
      }
      rows.addSpan(cursor.entry, keySkip, cursor.kind === 'put');
    }
  } finally {
    cursor.close();
  }
  return encodeExportPage(rows, undefined);
}
