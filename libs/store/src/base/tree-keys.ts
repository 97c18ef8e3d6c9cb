import {
  briefBytes,
  compareToBound,
  EMPTY_BYTES,
  type KeyInterval,
  type KeyspaceId,
  keyspaceId,
  type RangeId,
} from '@holdfast/io';

/**
 * All keys of a node are in one tree. The first byte is the family:
 *
 * ```
 * 02 | keyspace id (u32 BE) | user key                      data; the bounds of ranges are also in this family
 * 03 | range id (u32 BE) | 01 | key                         idempotency records of a range
 * 03 | range id (u32 BE) | 02 | due | tree key              expiry of data keys, idempotency records and sessions
 * 03 | range id (u32 BE) | 03 | index id (u32 BE) | entry   entries of an index, see `libs/documents/index`, `entries.ts`
 * 03 | range id (u32 BE) | 04 | transaction id              locks of a transaction, see `transactions/records.ts`
 * 03 | range id (u32 BE) | 05 | transaction id              a decision for other ranges
 * 03 | range id (u32 BE) | 06 | session id                  a client session, see `writes/client-session.ts`
 * 03 | range id (u32 BE) | 0d | claim | row                 a value that a row has left, see `unique/left-values.ts`
 * ```
 *
 * Family 03 is local to a range and included in its snapshots. `due` is milliseconds since 1970, u64 BE.
 *
 * With big-endian numbers, byte order is numeric order, so a keyspace is one contiguous interval.
 */
const DATA_FAMILY = 0x02;

/** After every possible data key. */
export const DATA_KEYS_END: Uint8Array = Uint8Array.of(DATA_FAMILY + 1);

/** Bytes before a user key. */
export const DATA_KEY_PREFIX_BYTES = 5;

/** Bytes that identify the owner of a tree key: its family, and the keyspace or range. */
export const TREE_PREFIX_BYTES = 5;

/** The keyspace with this data key prefix, as a big-endian number; undefined for keys that are local to a range. */
export function keyspaceOfPrefix(prefix: number): KeyspaceId | undefined {
  return Math.floor(prefix / 2 ** 32) === DATA_FAMILY ? keyspaceId(prefix % 2 ** 32) : undefined;
}

/** Writes `02 | keyspace | user key` at `offset` and returns the offset after it. */
export function writeDataKey(
  target: Uint8Array,
  offset: number,
  keyspace: number,
  userKey: Uint8Array,
): number {
  target[offset] = DATA_FAMILY;
  target[offset + 1] = keyspace >>> 24;
  target[offset + 2] = keyspace >>> 16;
  target[offset + 3] = keyspace >>> 8;
  target[offset + 4] = keyspace;
  target.set(userKey, offset + DATA_KEY_PREFIX_BYTES);
  return offset + DATA_KEY_PREFIX_BYTES + userKey.length;
}

export function dataKey(keyspace: KeyspaceId | number, userKey: Uint8Array): Uint8Array {
  const key = new Uint8Array(DATA_KEY_PREFIX_BYTES + userKey.length);
  writeDataKey(key, 0, keyspace, userKey);
  return key;
}

/** As {@link dataKey}, in memory that it shares with other short-lived keys. */
export function briefDataKey(keyspace: number, userKey: Uint8Array): Uint8Array {
  const key = briefBytes(DATA_KEY_PREFIX_BYTES + userKey.length);
  writeDataKey(key, 0, keyspace, userKey);
  return key;
}

/** Compares the data key of (keyspace, user key) with a tree key: negative, zero or positive. */
export function compareDataKey(keyspace: number, userKey: Uint8Array, key: Uint8Array): number {
  if (key.length === 0) return 1;
  return key[0] === DATA_FAMILY ? compareToBound(keyspace, userKey, key, 1) : DATA_FAMILY - key[0];
}

/** Whether this is a key of a user, not an internal one of a range. */
export function isDataKey(key: Uint8Array): boolean {
  return key[0] === DATA_FAMILY;
}

/** The keyspace of a data key. */
export function decodeKeyspaceId(key: Uint8Array): KeyspaceId {
  return keyspaceAt(key, 0) as KeyspaceId;
}

/** The keyspace of the data key at `offset`. */
export function keyspaceAt(bytes: Uint8Array, offset: number): number {
  return loadU32Be(bytes, offset + 1);
}

/** The user key in a data key: a view. */
export function decodeUserKey(key: Uint8Array): Uint8Array {
  return key.subarray(DATA_KEY_PREFIX_BYTES);
}

const LOCAL_FAMILY = 0x03;
/** Bytes before an idempotency key. */
export const LOCAL_HEAD_BYTES = 6;
const DUE_BYTES = 8;
const INDEX_ID_BYTES = 4;
/** Bytes before the key of an index entry. */
export const ENTRY_PREFIX_BYTES: number = LOCAL_HEAD_BYTES + INDEX_ID_BYTES;
const LocalKind = {
  idempotency: 1,
  expiry: 2,
  entry: 3,
  lock: 4,
  decided: 5,
  session: 6,
  leftValue: 13,
} as const;

function localHead(range: RangeId, kind: number, bytes: number): Uint8Array {
  const length = LOCAL_HEAD_BYTES + bytes;
  // V8 gives each array above 64 bytes a buffer outside of its heap, and one command can write thousands of these keys.
  const key = length > 64 ? briefBytes(length) : new Uint8Array(length);
  key[0] = LOCAL_FAMILY;
  storeU32Be(key, 1, range);
  key[5] = kind;
  return key;
}

/** Big-endian, so that keys are in numeric order. */
function storeU32Be(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

function loadU32Be(bytes: Uint8Array, at: number): number {
  return ((bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3]) >>> 0;
}

/** Whether a local key is that of an idempotency record. */
export function isIdempotencyKey(localKey: Uint8Array): boolean {
  return localKey[5] === LocalKind.idempotency;
}

/** Whether a local key is that of a client session. */
export function isSessionKey(localKey: Uint8Array): boolean {
  return localKey[5] === LocalKind.session;
}

/** Whether a local key is the expiry of another key. */
export function isExpiryKey(localKey: Uint8Array): boolean {
  return localKey[5] === LocalKind.expiry;
}

/** Whether a local key is the expiry of an idempotency record or a session, not that of a row. */
export function isExpiryOfRecord(localKey: Uint8Array): boolean {
  return isExpiryKey(localKey) && localKey[LOCAL_HEAD_BYTES + DUE_BYTES] === LOCAL_FAMILY;
}

/** Whether a local key is an entry of an index. */
export function isEntryKey(localKey: Uint8Array): boolean {
  return localKey[5] === LocalKind.entry;
}

/** Whether a local key is that of a value that a row has left. */
export function isLeftValueKey(localKey: Uint8Array): boolean {
  return localKey[5] === LocalKind.leftValue;
}

/** The id of the index that has this entry. */
export function indexOfEntryKey(entryKey: Uint8Array): number {
  return loadU32Be(entryKey, LOCAL_HEAD_BYTES);
}

/** All keys that are local to a range: `[start, end)`. */
export function localKeys(range: RangeId): KeyInterval {
  return { start: localHead(range, 0, 0), end: localHead(range, 0xff, 0) };
}

/** Most spans of one range. */
export const SPANS_MAX = 3;

/**
 * All keys of a range, without overlaps: its data, its local keys and, while a split is prepared, the copies for the
 * right half.
 */
export function listSpans(range: {
  readonly id: RangeId;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly splitting?: { readonly right: RangeId } | undefined;
}): readonly KeyInterval[] {
  const { id, start, end, splitting } = range;
  const spans = [{ start, end }, localKeys(id)];
  return splitting === undefined ? spans : [...spans, localKeys(splitting.right)];
}

/** After all idempotency records of a range. */
export function endOfIdempotencyKeys(range: RangeId): Uint8Array {
  return localHead(range, LocalKind.idempotency + 1, 0);
}

/** The tree key of an idempotency record. */
export function encodeRecordKey(range: RangeId, key: Uint8Array): Uint8Array {
  return localKey(range, LocalKind.idempotency, key);
}

/** The tree key of the record of a client session. */
export function encodeSessionKey(range: RangeId, session: Uint8Array): Uint8Array {
  return localKey(range, LocalKind.session, session);
}

/** The tree key that records the expiry of `key`. Its version has the revision of the expiring value. */
export function encodeExpiryKey(range: RangeId, dueMs: number, key: Uint8Array): Uint8Array {
  const bytes = localHead(range, LocalKind.expiry, DUE_BYTES + key.length);
  storeU32Be(bytes, LOCAL_HEAD_BYTES, Math.floor(dueMs / 2 ** 32));
  storeU32Be(bytes, LOCAL_HEAD_BYTES + 4, dueMs);
  bytes.set(key, LOCAL_HEAD_BYTES + DUE_BYTES);
  return bytes;
}

/** After the last expiry key of a range. */
export function endOfExpiryKeys(range: RangeId): Uint8Array {
  return localHead(range, LocalKind.expiry + 1, 0);
}

/** The parts of an expiry key. @param expiryKey from {@link encodeExpiryKey} */
export function readExpiryKey(expiryKey: Uint8Array): { readonly dueMs: number; readonly key: Uint8Array } {
  return {
    dueMs: loadU32Be(expiryKey, LOCAL_HEAD_BYTES) * 2 ** 32 + loadU32Be(expiryKey, LOCAL_HEAD_BYTES + 4),
    key: expiryKey.subarray(LOCAL_HEAD_BYTES + DUE_BYTES),
  };
}

/** The tree key of an index entry. */
export function encodeEntryKey(range: RangeId, index: number, entry: Uint8Array): Uint8Array {
  const bytes = localHead(range, LocalKind.entry, INDEX_ID_BYTES + entry.length);
  storeU32Be(bytes, LOCAL_HEAD_BYTES, index);
  bytes.set(entry, ENTRY_PREFIX_BYTES);
  return bytes;
}

/** After the entries of all indexes of a range. */
export function endOfEntryKeys(range: RangeId): Uint8Array {
  return localHead(range, LocalKind.entry + 1, 0);
}

/** All entries of an index in a range: `[start, end)`. */
export function entryKeys(range: RangeId, index: number): KeyInterval {
  return {
    start: encodeEntryKey(range, index, EMPTY_BYTES),
    end: encodeEntryKey(range, index + 1, EMPTY_BYTES),
  };
}

/** The tree key of the locks of a transaction in a range. */
export function encodeLockKey(range: RangeId, id: Uint8Array): Uint8Array {
  return localKey(range, LocalKind.lock, id);
}

/** The tree key of a decided transaction. */
export function encodeDecidedKey(range: RangeId, id: Uint8Array): Uint8Array {
  return localKey(range, LocalKind.decided, id);
}

/** After all keys of {@link encodeLockKey} and {@link encodeDecidedKey}, which are neighbours. */
export function endOfTransactionKeys(range: RangeId): Uint8Array {
  return localHead(range, LocalKind.decided + 1, 0);
}

/** Which of the two functions has made a key. */
export function readTransactionKey(key: Uint8Array): 'lock' | 'decided' {
  return key[LOCAL_HEAD_BYTES - 1] === LocalKind.lock ? 'lock' : 'decided';
}

/** The key of a value that a row has left. @param name claim and row */
export function encodeReleasedValueKey(range: RangeId, name: Uint8Array): Uint8Array {
  return localKey(range, LocalKind.leftValue, name);
}

/** All keys of {@link encodeReleasedValueKey}: `[start, end)`. */
export function releasedValueKeys(range: RangeId): KeyInterval {
  return {
    start: localHead(range, LocalKind.leftValue, 0),
    end: localHead(range, LocalKind.leftValue + 1, 0),
  };
}

function localKey(range: RangeId, kind: number, name: Uint8Array): Uint8Array {
  const bytes = localHead(range, kind, name.length);
  bytes.set(name, LOCAL_HEAD_BYTES);
  return bytes;
}
