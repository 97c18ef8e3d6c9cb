import { crc32, type KeyInterval, toDataView } from '@holdfast/io';
import type { Reads } from '@holdfast/lsm';
import type { RowDigest } from '@holdfast/wire';
import { decodeUserKey } from '../../base/tree-keys.ts';

/** Limits for one digest: rows, and their bytes. The caller continues after them. */
const DIGEST_ROWS_MAX = 10_000;
const DIGEST_BYTES_MAX = 4 * 1024 * 1024;
/** Revision (8 bytes) and length of the key (4 bytes). */
const HEAD_BYTES = 12;

export async function digestRows(tree: Reads, bounds: KeyInterval, revision: number): Promise<RowDigest> {
  const head = new Uint8Array(HEAD_BYTES);
  const view = toDataView(head);
  let [rows, bytes, checksum] = [0, 0, 0];
  const cursor = tree.iterator({ ...bounds, revision });
  try {
    while (cursor.next() || (await cursor.load())) {
      const { key, value } = cursor;
      if (rows === DIGEST_ROWS_MAX || bytes >= DIGEST_BYTES_MAX) {
        return { rows, bytes, checksum, next: decodeUserKey(key).slice() };
      }
      view.setFloat64(0, cursor.revision);
      view.setUint32(8, key.length);
      checksum = crc32(
        value,
        0,
        value.length,
        crc32(key, 0, key.length, crc32(head, 0, HEAD_BYTES, checksum)),
      );
      rows++;
      bytes += key.length + value.length;
    }
  } finally {
    cursor.close();
  }
  return { rows, bytes, checksum, next: undefined };
}
