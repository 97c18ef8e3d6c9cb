import { crc32 } from 'node:zlib';
import { type DiskFile, loadU32, storeU32 } from '@holdfast/io';
import { EncryptionKeyError, KEY_ID_BYTES, type MasterKeys, WRAPPED_BYTES } from './master-keys.ts';
import { HEADER_BYTES, SECOND_COPY_AT, SECTOR_BYTES } from './sector-layout.ts';

/**
 * The header of an encrypted file has two copies of its wrapped data key, each in a block of its own. Either is
 * sufficient. See `docs/formats/encryption.md`.
 *
 * ```
 * copy   0        4           8               16      28                   60    76      80
 *        | "HFEN" | u32 format | master key id | nonce | encrypted data key | tag | crc32 | zeros to 512
 * ```
 */
const MAGIC = 0x4e454648;
const FORMAT = 1;
const ID_AT = 8;
const WRAPPED_AT = ID_AT + KEY_ID_BYTES;
const CRC_AT = WRAPPED_AT + WRAPPED_BYTES;

export interface FileHeader {
  /** As stored. */
  readonly bytes: Uint8Array;
  readonly dataKey: Uint8Array;
  /** The master key of each copy that could be unwrapped. */
  readonly keyIds: readonly string[];
  /** Both copies are intact, and have the active master key. */
  readonly isCurrent: boolean;
}

/** A header in which the active master key wraps `dataKey`. */
export function encodeHeader(keys: MasterKeys, dataKey: Uint8Array): FileHeader {
  const bytes = new Uint8Array(HEADER_BYTES);
  storeU32(bytes, 0, MAGIC);
  storeU32(bytes, 4, FORMAT);
  bytes.set(Buffer.from(keys.activeId, 'hex'), ID_AT);
  bytes.set(keys.wrap(dataKey, bytes.subarray(0, WRAPPED_AT)), WRAPPED_AT);
  storeU32(bytes, CRC_AT, crc32(bytes.subarray(0, CRC_AT)));
  bytes.copyWithin(SECOND_COPY_AT, 0, SECTOR_BYTES);
  return { bytes, dataKey, keyIds: [keys.activeId, keys.activeId], isCurrent: true };
}

/**
 * Undefined for a file that is not encrypted. A file with two damaged copies looks the same, and the checksums of its
 * reader then report the damage.
 *
 * @throws EncryptionKeyError when its master key is not among `keys`; DiskError
 */
export async function readHeader(file: DiskFile, keys: MasterKeys): Promise<FileHeader | undefined> {
  const bytes = new Uint8Array(HEADER_BYTES);
  if ((await file.read(bytes, 0)) < HEADER_BYTES) return undefined;
  const opened = [bytes, bytes.subarray(SECOND_COPY_AT)].flatMap((copy) => {
    if (!isHeaderCopy(copy) || loadU32(copy, 4) !== FORMAT) return [];
    const dataKey = keys.unwrap(
      readKeyId(copy),
      copy.subarray(WRAPPED_AT, CRC_AT),
      copy.subarray(0, WRAPPED_AT),
    );
    return dataKey === undefined ? [] : [{ id: readKeyId(copy), dataKey }];
  });
  if (opened.length > 0) {
    const keyIds = opened.map(({ id }) => id);
    const isCurrent = keyIds.length === 2 && keyIds.every((id) => id === keys.activeId);
    return { bytes, dataKey: opened[0].dataKey, keyIds, isCurrent };
  }
  // In the place of the second copy, a plaintext file has what clients wrote. It counts only after the zeros of a header.
  const isPadded = bytes.subarray(SECTOR_BYTES, SECOND_COPY_AT).every((byte) => byte === 0);
  const copy = [bytes, ...(isPadded ? [bytes.subarray(SECOND_COPY_AT)] : [])].find(isHeaderCopy);
  if (copy === undefined) return undefined;
  if (loadU32(copy, 4) !== FORMAT)
    throw new EncryptionKeyError(
      `${file.path} is encrypted in format ${loadU32(copy, 4)}, which needs a newer release`,
    );
  throw new EncryptionKeyError(
    `${file.path} is encrypted with master key ${readKeyId(copy)}, and cannot be opened with the configured keys (${keys.ids.join(', ')})`,
  );
}

/** Whether the bytes begin with an intact copy. */
export function isHeaderCopy(bytes: Uint8Array): boolean {
  return loadU32(bytes, 0) === MAGIC && loadU32(bytes, CRC_AT) === crc32(bytes.subarray(0, CRC_AT));
}

/**
 * Wraps the data key of a file with the active master key. The second copy is written only when the first one is durable. So
 * a crash leaves an intact copy, and a reader that finds the new key in both needs no other key after a power loss.
 */
export async function rewrapHeader(file: DiskFile, keys: MasterKeys, { dataKey }: FileHeader): Promise<void> {
  const { bytes } = encodeHeader(keys, dataKey);
  await file.write([bytes.subarray(0, SECTOR_BYTES)], 0, true);
  await file.write([bytes.subarray(SECOND_COPY_AT)], SECOND_COPY_AT, true);
}

export function readKeyId(copy: Uint8Array): string {
  return Buffer.from(copy.subarray(ID_AT, WRAPPED_AT)).toString('hex');
}
