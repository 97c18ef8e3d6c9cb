import { loadU32, loadU53, rangeId, type RangeId, storeU32, storeU53 } from '@holdfast/io';

/**
 * Identifies one attempt of a transaction over several ranges:
 *
 * ```
 * u32 range that decides | u32 serial number | u64 term of that range          16 bytes, little-endian
 * ```
 *
 * A term has one leader, which numbers its attempts. An attempt ends with its term: the range accepts no decision about
 * it in a later one.
 */
export const TRANSACTION_ID_BYTES = 16;

export function encodeTransactionId(range: RangeId, term: number, serial: number): Uint8Array {
  const id = new Uint8Array(TRANSACTION_ID_BYTES);
  storeU32(id, 0, range);
  storeU32(id, 4, serial);
  storeU53(id, 8, term);
  return id;
}

/** Whether this range can still decide the attempt in this term. */
export function isDecidable(id: Uint8Array, range: RangeId, term: number): boolean {
  return rangeId(loadU32(id, 0)) === range && loadU53(id, 8) === term;
}
