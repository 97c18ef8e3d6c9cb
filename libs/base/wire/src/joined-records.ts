import { loadU32, storeU32 } from '@holdfast/io';
import { ProtocolError } from './holdfast-error.ts';

/**
 * The content type of a stored value with several records of one idempotency key: different requests have used it in ranges
 * that were merged since. The value is each record, itself a stored value, after its length (u32, little-endian).
 */
export const JOINED_RECORDS_TYPE: Uint8Array = Uint8Array.of(3);

const LENGTH_BYTES = 4;

export function encodeJoinedRecords(records: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(records.reduce((sum, { length }) => sum + LENGTH_BYTES + length, 0));
  let at = 0;
  for (const record of records) {
    storeU32(bytes, at, record.length);
    bytes.set(record, at + LENGTH_BYTES);
    at += LENGTH_BYTES + record.length;
  }
  return bytes;
}

/** The records are views. @throws ProtocolError */
export function readJoinedRecords(bytes: Uint8Array): readonly Uint8Array[] {
  const records: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const start = at + LENGTH_BYTES;
    at = start <= bytes.length ? start + loadU32(bytes, start - LENGTH_BYTES) : Number.POSITIVE_INFINITY;
    if (at > bytes.length) throw new ProtocolError('malformed', 'records of an idempotency key');
    records.push(bytes.subarray(start, at));
  }
  return records;
}
