import { crc32, viewOf } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';

/** The position at which a listing continues. */
export interface Position {
  /** The revision of all pages; 0 = not fixed. */
  readonly revision: number;
  /** The id of the keyspace of all pages; 0 = not known yet. */
  readonly keyspaceId: number;
  /** The next key. In reverse order: the key after the next one. */
  readonly key: Uint8Array;
}

const VERSION = 2;
const HEAD_BYTES = 1 + 4 + 8 + 4;
const CHECKSUM_BYTES = 4;

/**
 * Encodes a position as an opaque text:
 *
 * ```
 *  0         1                 5            13         17
 *  +---------+-----------------+------------+----------+-----+--------------+
 *  | version | CRC of listing  | revision   | keyspace | key | CRC of all   |
 *  | u8 = 2  | u32             | f64        | u32      |     | before: u32  |
 *  +---------+-----------------+------------+----------+-----+--------------+
 * ```
 *
 * A cursor grants no rights: the next request describes the listing again and is authorized like the first one. So a
 * forged cursor gives access only to data that the caller can read anyway.
 *
 * @param listing identifies the listing; cursors of another one are rejected.
 */
export function encodeCursor(listing: Uint8Array, { revision, keyspaceId, key }: Position): string {
  const bytes = new Uint8Array(HEAD_BYTES + key.length + CHECKSUM_BYTES);
  const view = viewOf(bytes);
  view.setUint8(0, VERSION);
  view.setUint32(1, crc32(listing));
  view.setFloat64(5, revision);
  view.setUint32(13, keyspaceId);
  bytes.set(key, HEAD_BYTES);
  view.setUint32(bytes.length - CHECKSUM_BYTES, crc32(bytes.subarray(0, -CHECKSUM_BYTES)));
  return Buffer.from(bytes).toString('base64url');
}

/** @throws HoldfastError HF_BAD_REQUEST unless it is a cursor of this listing. */
export function decodeCursor(listing: Uint8Array, text: string): Position {
  const bytes = Buffer.from(text, 'base64url');
  const whole = bytes.length >= HEAD_BYTES + CHECKSUM_BYTES && bytes.toString('base64url') === text;
  const sound =
    whole &&
    bytes.readUInt32BE(bytes.length - CHECKSUM_BYTES) === crc32(bytes.subarray(0, -CHECKSUM_BYTES)) &&
    bytes[0] === VERSION;
  if (!sound) throw new HoldfastError('HF_BAD_REQUEST', { detail: 'invalid cursor' });
  if (bytes.readUInt32BE(1) !== crc32(listing)) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'cursor belongs to another listing' });
  }
  const revision = bytes.readDoubleBE(5);
  if (!Number.isSafeInteger(revision) || revision < 0) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'invalid cursor' });
  }
  return { revision, keyspaceId: bytes.readUInt32BE(13), key: bytes.subarray(HEAD_BYTES, -CHECKSUM_BYTES) };
}
