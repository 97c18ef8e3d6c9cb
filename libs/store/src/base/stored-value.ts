import { loadU53, storeU53, utf8 } from '@holdfast/io';
import { isPlainJson } from '@holdfast/json';

/**
 * The value of a data key in the tree:
 *
 * ```
 * u8 flags | u8 content type length | content type | u64 expiry (flag 1) or lease (flag 4) | value bytes
 * ```
 *
 * The content type is ASCII, at most 255 bytes. Expiry is milliseconds since 1970. A value has an expiry, the id of a lease, or
 * neither. Replicas only store and compare that id: whoever ends a lease deletes its keys.
 *
 * Flag 8 says that a node has found the value to be plain JSON (`isPlainJson`), so readers need not validate it (ADR 0123). Without
 * it, nothing is known. It never comes from outside: exports remove it, and restores compute it again.
 */
const FLAG_EXPIRY = 1;
const FLAG_LEASE = 4;
const FLAG_PLAIN_JSON = 8;
const JSON_TYPE = utf8('application/json');
/** Only in decisions that are not written yet: see `planned-write.ts`. */
export const FLAG_KEY_AWAITS_REVISION = 2;
/** Bytes before the content type. The user's value follows the content type, unless there is an expiry or a lease. */
export const STORED_HEAD_BYTES = 2;
const HEAD_BYTES = STORED_HEAD_BYTES;

/**
 * The latest date (ECMAScript, 21.4.1.1). Values that would expire later
 * never do.
 */
const EXPIRES_AT_MS_MAX = 8.64e15;

export interface StoredValue {
  /** ASCII bytes: a view. */
  readonly contentType: Uint8Array;
  /** Milliseconds since 1970, at most EXPIRES_AT_MS_MAX; 0 for never. */
  readonly expiresAtMs: number;
  /** The id of a lease, in place of an expiry. */
  readonly lease?: number | undefined;
  /** The user's bytes: a view. */
  readonly value: Uint8Array;
}

export function storedValueBytes(
  contentType: number,
  value: number,
  expiresAtMs: number,
  lease?: number,
): number {
  return HEAD_BYTES + contentType + (expiresAtMs === 0 && lease === undefined ? 0 : 8) + value;
}

/** Writes a stored value at `offset` and returns the offset after it. */
export function writeStoredValue(
  target: Uint8Array,
  offset: number,
  contentType: Uint8Array,
  value: Uint8Array,
  expiresAtMs: number,
  lease?: number,
): number {
  const flags = lease === undefined ? (expiresAtMs === 0 ? 0 : FLAG_EXPIRY) : FLAG_LEASE;
  target[offset] = flags;
  target[offset + 1] = contentType.length;
  target.set(contentType, offset + HEAD_BYTES);
  let cursor = offset + HEAD_BYTES + contentType.length;
  if (flags !== 0) {
    storeU53(target, cursor, lease ?? expiresAtMs);
    cursor += 8;
  }
  target.set(value, cursor);
  return cursor + value.length;
}

export function encodeStoredValue(
  contentType: Uint8Array,
  value: Uint8Array,
  expiresAtMs: number,
  lease?: number,
): Uint8Array {
  const bytes = new Uint8Array(storedValueBytes(contentType.length, value.length, expiresAtMs, lease));
  writeStoredValue(bytes, 0, contentType, value, expiresAtMs, lease);
  return bytes;
}

/** Whether the content type of the stored value at `start` is exactly `application/json`. */
export function hasJsonType(bytes: Uint8Array, start: number): boolean {
  if (bytes[start + 1] !== JSON_TYPE.length) return false;
  for (let i = 0; i < JSON_TYPE.length; i++) if (bytes[start + HEAD_BYTES + i] !== JSON_TYPE[i]) return false;
  return true;
}

/** Validates the stored value in `bytes[start .. end)` if its type is `application/json`, and stores the verdict in it. */
export function markPlainJson(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
  if (hasJsonType(bytes, start) && isPlainJson(bytes.subarray(findValueStart(bytes, start), end)))
    bytes[start] |= FLAG_PLAIN_JSON;
}

/** Whether the stored value at `start` is known to be plain JSON. */
export function isMarkedPlainJson(bytes: Uint8Array, start = 0): boolean {
  return (bytes[start] & FLAG_PLAIN_JSON) !== 0;
}

/** The stored value in `bytes[start .. end)`. */
export function readStoredValue(bytes: Uint8Array, start = 0, end: number = bytes.length): StoredValue {
  return {
    contentType: bytes.subarray(start + HEAD_BYTES, start + HEAD_BYTES + bytes[start + 1]),
    expiresAtMs: readExpiry(bytes, start),
    lease: readLease(bytes, start),
    value: bytes.subarray(findValueStart(bytes, start), end),
  };
}

/** Expiry of the stored value at `start`, in milliseconds since 1970; 0: never. Fast for values without one. */
export function readExpiry(bytes: Uint8Array, start = 0): number {
  if ((bytes[start] & FLAG_EXPIRY) === 0) return 0;
  return loadMoment(bytes, start + HEAD_BYTES + bytes[start + 1]);
}

/** The id of the lease of the stored value at `start`, if it has one. */
export function readLease(bytes: Uint8Array, start = 0): number | undefined {
  if ((bytes[start] & FLAG_LEASE) === 0) return undefined;
  return loadU53(bytes, start + HEAD_BYTES + bytes[start + 1]);
}

/** Where the user's bytes begin of the stored value at `start`. */
export function findValueStart(bytes: Uint8Array, start: number): number {
  const contentTypeEnd = start + HEAD_BYTES + bytes[start + 1];
  return (bytes[start] & (FLAG_EXPIRY | FLAG_LEASE)) === 0 ? contentTypeEnd : contentTypeEnd + 8;
}

function loadMoment(bytes: Uint8Array, at: number): number {
  const ms = loadU53(bytes, at);
  return ms <= EXPIRES_AT_MS_MAX ? ms : 0;
}
