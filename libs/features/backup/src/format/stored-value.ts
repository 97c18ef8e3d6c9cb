import { loadU53, storeU53 } from '@holdfast/io';

/** The storage format of values: see `docs/formats/backup.md`. */
export interface StoredValue {
  /** ASCII. A view. */
  readonly contentType: Uint8Array;
  /** Milliseconds since 1970; 0 = never. */
  readonly expiresAtMs: number;
  /** The user's bytes. A view. */
  readonly value: Uint8Array;
}

const HEAD_BYTES = 2;
const EXPIRY_BYTES = 8;

/** The id of a lease, which has the place of the expiry, is skipped. @param bytes a valid value from `StoredRowsReader` */
export function readStoredValue(bytes: Uint8Array): StoredValue {
  const contentTypeEnd = HEAD_BYTES + bytes[1];
  const expires = bytes[0] === 1;
  return {
    contentType: bytes.subarray(HEAD_BYTES, contentTypeEnd),
    expiresAtMs: expires ? loadU53(bytes, contentTypeEnd) : 0,
    value: bytes.subarray(contentTypeEnd + (bytes[0] === 0 ? 0 : EXPIRY_BYTES)),
  };
}

export function encodeStoredValue({ contentType, value, expiresAtMs }: StoredValue): Uint8Array {
  const expires = expiresAtMs !== 0;
  const valueAt = HEAD_BYTES + contentType.length + (expires ? EXPIRY_BYTES : 0);
  const bytes = new Uint8Array(valueAt + value.length);
  bytes[0] = expires ? 1 : 0;
  bytes[1] = contentType.length;
  bytes.set(contentType, HEAD_BYTES);
  if (expires) storeU53(bytes, HEAD_BYTES + contentType.length, expiresAtMs);
  bytes.set(value, valueAt);
  return bytes;
}
