import {
  EMPTY_BYTES,
  type KeyspaceId,
  loadU16,
  loadU32,
  storeU16,
  storeU32,
  storeU53,
  toDataView,
} from '@holdfast/io';
import { AnswerFlag, type OpKind } from './data-ops.ts';
import { type ErrorCode, errorCode, errorNumber } from './errors.ts';
import { OPERATION_RECORD as RECORD, TOUCHED_KEY as KEY, TOUCHED_KEYS as KEYS } from './generated/layout.ts';
import { ProtocolError } from './holdfast-error.ts';
import { getU53, isU53 } from './u53.ts';

/** A key of a write; for a range deletion, all keys from `key` to `endKey`. */
export interface TouchedKey {
  readonly keyspace: KeyspaceId;
  /** A view. */
  readonly key: Uint8Array;
  /** Range deletion: the key after the last; empty = to the end of the keyspace. Otherwise empty. A view. */
  readonly endKey: Uint8Array;
}

/** The stored outcome of a write with an idempotency key: its first response. */
export interface OperationRecord {
  /** `query`: a transaction under the idempotency key of a statement. */
  readonly kind: OpKind;
  /** The error code of the response; undefined after a success. */
  readonly refusal: ErrorCode | undefined;
  /** The revision of the write; after a failed condition, the current one at that time. */
  readonly revision: number;
  /** Increment: the new number. Range deletion: the number of keys. Otherwise 0. */
  readonly counter: number;
  /** The key had a value before. Also false when the request did not ask for it. */
  readonly existed: boolean;
  /** Transaction: its checks succeeded. */
  readonly succeeded: boolean;
  /** Expiry of the record, milliseconds since 1970. */
  readonly expiresAtMs: number;
  /**
   * All keys of the write, including those of checks, each once. The record is in the range of the first one.
   */
  readonly keys: readonly TouchedKey[];
  /** Transaction: its response. Range deletion: where to continue. Otherwise empty. A view. */
  readonly payload: Uint8Array;
}

export function encodeOperationRecord(record: OperationRecord): Uint8Array {
  const bytes = new Uint8Array(operationRecordBytes(record));
  writeOperationRecord(bytes, 0, record);
  return bytes;
}

/** Size of the record in bytes. */
export function operationRecordBytes({ keys, payload }: OperationRecord): number {
  let bytes = RECORD.bytes + payload.length;
  if (keys.length > 0) bytes += KEYS.bytes;
  for (const { key, endKey } of keys) bytes += KEY.bytes + key.length + endKey.length;
  return bytes;
}

/** Writes the record into zeroed memory. */
export function writeOperationRecord(target: Uint8Array, start: number, record: OperationRecord): void {
  const { refusal, counter, keys } = record;
  storeU53(target, start + RECORD.revision, record.revision);
  if (counter !== 0) toDataView(target).setBigInt64(start + RECORD.counter, BigInt(counter), true);
  storeU53(target, start + RECORD.expiresAtMs, record.expiresAtMs);
  storeU16(target, start + RECORD.status, refusal === undefined ? 0 : errorNumber(refusal));
  target[start + RECORD.kind] = record.kind;
  target[start + RECORD.flags] =
    (record.existed ? AnswerFlag.found : 0) |
    (record.succeeded ? AnswerFlag.succeeded : 0) |
    (keys.length > 0 ? AnswerFlag.names : 0);
  let at = start + RECORD.bytes;
  if (keys.length > 0) {
    storeU16(target, at + KEYS.count, keys.length);
    at += KEYS.bytes;
  }
  for (const { keyspace, key, endKey } of keys) {
    storeU32(target, at + KEY.keyspaceId, keyspace);
    storeU16(target, at + KEY.keyLength, key.length);
    storeU16(target, at + KEY.endKeyLength, endKey.length);
    at += KEY.bytes;
    target.set(key, at);
    at += key.length;
    if (endKey.length > 0) target.set(endKey, at);
    at += endKey.length;
  }
  target.set(record.payload, at);
}

/** @throws ProtocolError */
export function readOperationRecord(bytes: Uint8Array): OperationRecord {
  const view = toDataView(bytes);
  if (bytes.length < RECORD.bytes || !isU53(view, RECORD.revision) || !isU53(view, RECORD.expiresAtMs)) {
    throw new ProtocolError('malformed', 'record of an operation');
  }
  const status = view.getUint16(RECORD.status, true);
  const flags = view.getUint8(RECORD.flags);
  const keys: TouchedKey[] = [];
  const end = readKeys(bytes, keys);
  return {
    kind: view.getUint8(RECORD.kind) as OpKind,
    refusal: status === 0 ? undefined : errorCode(status),
    revision: getU53(view, RECORD.revision),
    counter: Number(view.getBigInt64(RECORD.counter, true)),
    existed: (flags & AnswerFlag.found) !== 0,
    succeeded: (flags & AnswerFlag.succeeded) !== 0,
    expiresAtMs: getU53(view, RECORD.expiresAtMs),
    keys,
    payload: bytes.subarray(end),
  };
}

/** Only {@link OperationRecord.keys}, which costs much less. @throws ProtocolError */
export function readTouchedKeys(record: Uint8Array): readonly TouchedKey[] {
  const keys: TouchedKey[] = [];
  readKeys(record, keys);
  return keys;
}

/** Adds the keys of a record to `keys`, and returns the position after them. */
function readKeys(record: Uint8Array, keys: TouchedKey[]): number {
  if ((record[RECORD.flags] & AnswerFlag.names) === 0) return RECORD.bytes;
  let end = RECORD.bytes + KEYS.bytes;
  const count = record.length < end ? Number.NaN : loadU16(record, RECORD.bytes + KEYS.count);
  while (keys.length < count && end + KEY.bytes <= record.length) {
    const key = end + KEY.bytes;
    const endKey = key + loadU16(record, end + KEY.keyLength);
    const keyspace = loadU32(record, end + KEY.keyspaceId) as KeyspaceId;
    end = endKey + loadU16(record, end + KEY.endKeyLength);
    keys.push({
      keyspace,
      key: record.subarray(key, endKey),
      endKey: end === endKey ? EMPTY_BYTES : record.subarray(endKey, end),
    });
  }
  if (keys.length !== count || end > record.length)
    throw new ProtocolError('malformed', 'keys of an operation');
  return end;
}
