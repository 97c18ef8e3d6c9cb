import { type Kernels, toDataView } from '@holdfast/io';
import {
  FLAG_GROUP_END,
  readRecord,
  RECORD_ALIGNMENT,
  RECORD_HEAD_BYTES,
  recordBytes,
  type RecordHead,
  SEGMENT_HEADER_BYTES,
} from '../log/log-format.ts';

/** Position of a record in its segment, including its head. */
export interface RecordPlace {
  readonly type: number;
  readonly offset: number;
  readonly bytes: number;
}

/** The valid records of a segment, in order. For tests that check logs. */
export function* readRecords(
  kernels: Kernels,
  segment: number,
  bytes: Uint8Array,
): Generator<RecordPlace & { readonly head: RecordHead; readonly payload: Uint8Array }> {
  const view = toDataView(bytes);
  let offset = SEGMENT_HEADER_BYTES;
  for (;;) {
    const head = readRecord(kernels, bytes, view, segment, offset);
    if (head === undefined) return;
    const { type, payloadBytes } = head;
    const end = offset + RECORD_HEAD_BYTES + payloadBytes;
    const payload = bytes.subarray(offset + RECORD_HEAD_BYTES, end);
    yield { type, offset, bytes: end - offset, head, payload };
    offset += recordBytes(payloadBytes) + head.paddingBytes;
  }
}

/**
 * The last group of the last segment of a log, if recovery would treat damage in it as a torn write: the group is
 * complete, and nothing valid follows. Otherwise empty. For tests that damage logs.
 */
export function readLastGroup(kernels: Kernels, segment: number, bytes: Uint8Array): readonly RecordPlace[] {
  const view = toDataView(bytes);
  let records: RecordPlace[] = [];
  let group: number | undefined;
  let isWhole = false;
  let behind = SEGMENT_HEADER_BYTES;
  for (const { head, type, offset, bytes: length } of readRecords(kernels, segment, bytes)) {
    if (head.group !== group) records = [];
    group = head.group;
    isWhole = (head.flags & FLAG_GROUP_END) !== 0;
    records.push({ type, offset, bytes: length });
    behind = offset + recordBytes(head.payloadBytes);
  }
  if (!isWhole) return [];
  for (let offset = behind; offset + RECORD_HEAD_BYTES <= bytes.length; offset += RECORD_ALIGNMENT) {
    if (readRecord(kernels, bytes, view, segment, offset) !== undefined) return [];
  }
  return records;
}
