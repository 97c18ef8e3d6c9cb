import { type DiskFile, type Kernels, readU53, toDataView, writeU53 } from '@holdfast/io';

/**
 * Format of a log segment (docs/formats/log.md). All integers are little-endian.
 *
 * ```
 * segment   64 bytes of header | records … | zeros, or remains of an earlier use of the file
 *
 * header    u32 magic "HFLG" | u32 format | u64 segment number | u32 crc of the 16 bytes before | zeros
 *
 * record    u32 crc | u32 payload bytes | u32 group | u8 type | u8 flags | u16 padding | payload | zeros to 8 bytes | padding
 * ```
 *
 * The checksum of a record covers the segment number, its offset, the rest of its head, and its payload. So a record in
 * the wrong place, or from an earlier use of the file, is never valid. Records start at multiples of 8.
 */
const SEGMENT_MAGIC = 0x474c4648;
const SEGMENT_FORMAT = 1;
export const SEGMENT_HEADER_BYTES = 64;
export const RECORD_HEAD_BYTES = 16;
export const RECORD_ALIGNMENT = 8;

/** Type of the record that ends a segment: the log continues in the next one. Other types are 1 .. 255. */
export const SEAL_TYPE = 0;

/** The last record of its group. One sync made everything up to here durable. */
export const FLAG_GROUP_END = 1;
/**
 * Written without waiting for the sync of earlier records. The record belongs to no group: its group field contains the
 * number of bytes of the segment that were durable when it was written.
 */
export const FLAG_UNSYNCED = 2;

export function encodeSegmentHeader(kernels: Kernels, segment: number): Uint8Array {
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
  const view = toDataView(bytes);
  view.setUint32(0, SEGMENT_MAGIC, true);
  view.setUint32(4, SEGMENT_FORMAT, true);
  writeU53(view, 8, segment);
  view.setUint32(16, kernels.crc32(bytes, 0, 16, 0), true);
  return bytes;
}

/** The fault of a header, or undefined. */
export function headerFault(kernels: Kernels, bytes: Uint8Array, segment: number): string | undefined {
  if (bytes.length < SEGMENT_HEADER_BYTES) return 'the header is cut short';
  const view = toDataView(bytes);
  if (view.getUint32(0, true) !== SEGMENT_MAGIC) return 'not a log segment';
  if (view.getUint32(16, true) !== kernels.crc32(bytes, 0, 16, 0))
    return 'the header does not match its checksum';
  if (view.getUint32(4, true) > SEGMENT_FORMAT)
    return `format ${view.getUint32(4, true)} is of a later version`;
  if (readU53(view, 8) !== segment) return `the header names segment ${readU53(view, 8)}`;
  return undefined;
}

/** Size of a record with this payload. */
export function recordBytes(payloadBytes: number): number {
  return (RECORD_HEAD_BYTES + payloadBytes + RECORD_ALIGNMENT - 1) & -RECORD_ALIGNMENT;
}

/** Bytes from `end` to the next multiple of a file's `writeUnitBytes`, where the next write must begin. */
export function paddingAfter(end: number, { writeUnitBytes = 1 }: Pick<DiskFile, 'writeUnitBytes'>): number {
  return (writeUnitBytes - (end % writeUnitBytes)) % writeUnitBytes;
}

/** The most that {@link paddingAfter} returns for this file. */
export function paddingMax({ writeUnitBytes = 1 }: Pick<DiskFile, 'writeUnitBytes'>): number {
  return writeUnitBytes - 1;
}

/** The offset up to which a segment can have records, so that their padding and a seal still fit. */
export function recordsEnd({ size, writeUnitBytes = 1 }: Pick<DiskFile, 'size' | 'writeUnitBytes'>): number {
  const end = size - recordBytes(0);
  return end - (end % writeUnitBytes);
}

export interface RecordHead {
  readonly type: number;
  /** With {@link FLAG_UNSYNCED} in `flags`: the durable bytes of the segment. */
  readonly group: number;
  /** {@link FLAG_GROUP_END}, {@link FLAG_UNSYNCED}. */
  readonly flags: number;
  readonly payloadBytes: number;
  /** Unused bytes between the aligned end of this record and the next one. */
  readonly paddingBytes: number;
}

/**
 * Writes head and checksum for a payload at `at + RECORD_HEAD_BYTES` in `target`. `offset` is the position of byte `at`
 * in the segment.
 */
export function sealRecord(
  kernels: Kernels,
  target: Uint8Array,
  view: DataView,
  at: number,
  segment: number,
  offset: number,
  head: RecordHead,
): void {
  view.setUint32(at + 4, head.payloadBytes, true);
  view.setUint32(at + 8, head.group, true);
  view.setUint32(at + 12, head.type | (head.flags << 8) | (head.paddingBytes << 16), true);
  const end = at + RECORD_HEAD_BYTES + head.payloadBytes;
  const crc = kernels.crc32(target, at + 4, end, placeSeed(kernels, segment, offset));
  view.setUint32(at, crc, true);
}

/** The record at `offset` of a segment in memory, or undefined when there is no valid one. */
export function readRecord(
  kernels: Kernels,
  bytes: Uint8Array,
  view: DataView,
  segment: number,
  offset: number,
): RecordHead | undefined {
  if (offset + RECORD_HEAD_BYTES > bytes.length) return undefined;
  const payloadBytes = view.getUint32(offset + 4, true);
  const end = offset + RECORD_HEAD_BYTES + payloadBytes;
  if (end > bytes.length) return undefined;
  const crc = view.getUint32(offset, true);
  if (crc !== kernels.crc32(bytes, offset + 4, end, placeSeed(kernels, segment, offset))) return undefined;
  return {
    type: view.getUint8(offset + 12),
    group: view.getUint32(offset + 8, true),
    flags: view.getUint8(offset + 13),
    payloadBytes,
    paddingBytes: view.getUint16(offset + 14, true),
  };
}

const place = new Uint8Array(16);
const placeView = toDataView(place);

/** Binds a checksum to its position. Never 0 for zeros, so that empty space is not a record. */
function placeSeed(kernels: Kernels, segment: number, offset: number): number {
  writeU53(placeView, 0, segment);
  writeU53(placeView, 8, offset);
  return kernels.crc32(place, 0, 16, 0x9e3779b9);
}

export function segmentName(segment: number): string {
  return `${segment.toString(16).padStart(14, '0')}.log`;
}

/** The number in a segment's file name, or undefined for other files. */
export function parseSegmentNumber(name: string): number | undefined {
  return /^[0-9a-f]{14}\.log$/.test(name) ? Number.parseInt(name.slice(0, 14), 16) : undefined;
}
