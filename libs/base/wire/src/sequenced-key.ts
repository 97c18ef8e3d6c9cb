import { loadU16, loadU32, storeU16, storeU32 } from '@holdfast/io';
import { OpKind } from './data-ops.ts';

// The idempotency key of a write in a client session (Ongaro's thesis, 6.3; RIFL, SOSP 2015):
//
//   u8 0xff | session id, 16 bytes | u32 sequence number | u16 sequence number minus the watermark      little-endian
//
// All attempts of a write have the same key. The keys that callers choose
// never have this form: they are UTF-8, or digests of another length.

const MARK = 0xff;
/** Size of the random id of a client session, in bytes. */
export const SESSION_ID_BYTES = 16;
const SEQUENCE_AT = 1 + SESSION_ID_BYTES;
const DISTANCE_AT = SEQUENCE_AT + 4;
const KEY_BYTES = DISTANCE_AT + 2;

/**
 * The sequence number of a write is less than this far above the watermark of its session, which bounds the outcomes that a range
 * stores for the session. A client begins another session instead of exceeding it.
 */
export const SESSION_WRITES_MAX = 1024;

/** The position of a write in its session. */
export interface SequencedKey {
  /** SESSION_ID_BYTES bytes. */
  readonly session: Uint8Array;
  /** Below 2^32. */
  readonly sequence: number;
  /** The client waits for no write of the session with a lower sequence number. */
  readonly watermark: number;
}

/** True for the writes that can be part of a session. Their outcomes have a small, fixed size. See also `hasSmallOutcome`. */
export function takesSequencedKey(kind: number): boolean {
  return kind === OpKind.put || kind === OpKind.delete || kind === OpKind.increment;
}

export function encodeSequencedKey(session: Uint8Array, sequence: number, watermark: number): Uint8Array {
  const key = new Uint8Array(KEY_BYTES);
  key[0] = MARK;
  key.set(session, 1);
  storeU32(key, SEQUENCE_AT, sequence);
  storeU16(key, DISTANCE_AT, sequence - watermark);
  return key;
}

export function isSequencedKey(key: Uint8Array): boolean {
  if (key.length !== KEY_BYTES || key[0] !== MARK) return false;
  const distance = loadU16(key, DISTANCE_AT);
  return distance < SESSION_WRITES_MAX && distance <= loadU32(key, SEQUENCE_AT);
}

/** Undefined for any other idempotency key. The session is a view of `key`. */
export function decodeSequencedKey(key: Uint8Array): SequencedKey | undefined {
  if (!isSequencedKey(key)) return undefined;
  const sequence = loadU32(key, SEQUENCE_AT);
  return { session: key.subarray(1, SEQUENCE_AT), sequence, watermark: sequence - loadU16(key, DISTANCE_AT) };
}
