/**
 * Where the content of an encrypted file is stored. See `docs/formats/encryption.md`.
 *
 * ```
 * file     | header, 4608 | sector 0 | sector 1 | … | last sector | as many bytes as the last sector has content |
 * sector   | counter block, 16 | ciphertext of 496 bytes of content |
 * ```
 */

/** A device writes an aligned piece of this size completely or not at all. */
export const SECTOR_BYTES = 512;
export const COUNTER_BYTES = 16;
/** Bytes of content in a sector. */
export const CONTENT_BYTES = SECTOR_BYTES - COUNTER_BYTES;
/** Devices and file systems lose blocks of 4 KiB, so the two copies of the data key are in different ones. */
export const SECOND_COPY_AT = 4096;
export const HEADER_BYTES = SECOND_COPY_AT + SECTOR_BYTES;

/** The sector with this offset of the content. */
export function findSector(offset: number): number {
  return Math.floor(offset / CONTENT_BYTES);
}

/** The offset of a sector in the stored file. */
export function sectorStart(sector: number): number {
  return HEADER_BYTES + sector * SECTOR_BYTES;
}

/**
 * The size of the stored file for this much content. It determines the size of the content, which therefore needs no field
 * that would have to change together with it. Both sizes grow together, so a file whose extension was cut short has lost no
 * earlier content.
 */
export function storedSize(contentBytes: number): number {
  if (contentBytes === 0) return HEADER_BYTES;
  return sectorStart(findSector(contentBytes) + 1) + (contentBytes % CONTENT_BYTES);
}

/** The inverse of {@link storedSize}. */
export function contentSize(storedBytes: number): number {
  const rest = storedBytes - sectorStart(1);
  if (rest <= 0) return 0;
  return Math.floor(rest / SECTOR_BYTES) * CONTENT_BYTES + Math.min(rest % SECTOR_BYTES, CONTENT_BYTES - 1);
}
