import { EMPTY_BYTES, equalBytes, keyText, type Slab } from '@holdfast/io';
import {
  encodeJoinedRecords,
  encodeTransactionAnswer,
  FINGERPRINT_BYTES,
  JOINED_RECORDS_TYPE,
  KEY_BYTES_MAX,
  type OperationRecord,
  operationRecordBytes,
  OpKind,
  readJoinedRecords,
  RECORD_PAYLOAD_BYTES_MAX,
  readOperationRecord,
  readTouchedKeys,
  type TouchedKey,
  writeOperationRecord,
} from '@holdfast/wire';
import type { ClosedKeyspaces } from '../closed-keyspaces.ts';
import {
  APPLIED,
  DOCUMENT_VERDICTS,
  type DocumentVerdict,
  type MutationOutcome,
  type MutationVerdict,
  VERDICT_CODE,
} from './outcome.ts';
import { toOpKind } from '../../../log/commands/protocol-numbers.ts';
import {
  encodeStoredValue,
  readExpiry,
  readStoredValue,
  STORED_HEAD_BYTES,
  storedValueBytes,
  findValueStart,
  writeStoredValue,
} from '../../../base/stored-value.ts';
import { touchedKeys } from './touched-keys.ts';
import { findResult, type IdempotencyKey, type AtomicMutation } from './atomic-mutation.ts';

/** Most requests with one idempotency key whose outcomes a merge keeps. Repetitions of others are refused. */
const JOINED_RECORDS_MAX = 16;
/** Most bytes of those outcomes together, so that they fit into a frame. The records of format 6 cannot reach it. */
const JOINED_RECORDS_BYTES_MAX = 10 * 1024 * 1024;

/** No key is after it. */
const LAST_KEY = new Uint8Array(KEY_BYTES_MAX).fill(0xff);

/** Replaces the content type in a single record, and tells it apart from {@link JOINED_RECORDS_TYPE}. */
const RECORD_TYPE = Uint8Array.of(2);

/**
 * The record under an idempotency key, a stored value with an expiry:
 *
 * ```
 * fingerprint | OperationRecord (data.fbs)
 * ```
 *
 * Kind, refusal and the hashed request use the numbers of the protocol, which never change. The keys determine the part
 * of the range to which the record belongs, and which callers may read it.
 */
export function encodeIdempotencyRecord(
  unit: AtomicMutation,
  idempotencyKey: IdempotencyKey,
  outcome: MutationOutcome,
  slab: Slab,
): Uint8Array {
  const record: OperationRecord = {
    kind: idempotencyKey.isStatement === true ? OpKind.query : toOpKind(unit.kind),
    refusal: outcome.verdict === 'applied' ? undefined : VERDICT_CODE[outcome.verdict],
    revision: outcome.revision,
    counter: outcome.counter,
    existed: outcome.existed,
    succeeded: outcome.succeeded,
    expiresAtMs: idempotencyKey.recordExpiresAtMs,
    keys: touchedKeys(unit),
    payload: isKept(unit, outcome) ? outcome.payload : EMPTY_BYTES,
  };
  const { fingerprint, recordExpiresAtMs } = idempotencyKey;
  const valueBytes = fingerprint.length + operationRecordBytes(record);
  const stored = slab.allocate(storedValueBytes(RECORD_TYPE.length, valueBytes, recordExpiresAtMs));
  const at = writeStoredValue(stored, 0, RECORD_TYPE, fingerprint, recordExpiresAtMs);
  writeOperationRecord(stored, at, record);
  return stored;
}

function isKept(unit: AtomicMutation, { payload }: MutationOutcome): boolean {
  return payload.length <= RECORD_PAYLOAD_BYTES_MAX || findResult(unit) !== undefined;
}

interface StoredRecord {
  readonly fingerprint: Uint8Array;
  readonly record: Uint8Array;
}

function split(stored: Uint8Array): StoredRecord {
  const { value } = readStoredValue(stored);
  return { fingerprint: value.subarray(0, FINGERPRINT_BYTES), record: value.subarray(FINGERPRINT_BYTES) };
}

/** The records under one idempotency key, each as it was stored first: views. */
function splitValues(stored: Uint8Array): readonly Uint8Array[] {
  const { contentType, value } = readStoredValue(stored);
  return equalBytes(contentType, JOINED_RECORDS_TYPE) ? readJoinedRecords(value) : [stored];
}

/** The {@link OperationRecord}s of a stored record: views. Usually one; see {@link joinRecords}. */
export function recordsIn(stored: Uint8Array): readonly Uint8Array[] {
  return splitValues(stored).map((one) => split(one).record);
}

/** The keys of each write whose outcome a stored record has. */
export function writtenKeysIn(stored: Uint8Array): readonly (readonly TouchedKey[])[] {
  const isSingle = stored[1] === RECORD_TYPE.length && stored[STORED_HEAD_BYTES] === RECORD_TYPE[0];
  // Splits and merges read every record of a range.
  if (isSingle) return [readTouchedKeys(stored.subarray(findValueStart(stored, 0) + FINGERPRINT_BYTES))];
  return recordsIn(stored).map(readTouchedKeys);
}

/**
 * Whether all keys of the record are in deleted keyspaces. Nothing is left of that write, so the same request counts as new.
 */
function isVoid(stored: Uint8Array, closed: ClosedKeyspaces): boolean {
  return (
    closed.runs > 0 &&
    writtenKeysIn(stored).every(
      (keys) => keys.length > 0 && keys.every(({ keyspace }) => closed.has(keyspace)),
    )
  );
}

/** Whether a record answers repetitions of its request at this time, in milliseconds since 1970. */
export function isValidRecord(stored: Uint8Array, nowMs: number, closed: ClosedKeyspaces): boolean {
  const dueMs = readExpiry(stored);
  return (dueMs === 0 || dueMs > nowMs) && !isVoid(stored, closed);
}

/** The first {@link OperationRecord} of a stored record that would answer a repetition: a view. */
export function findValidRecord(
  stored: Uint8Array,
  nowMs: number,
  closed: ClosedKeyspaces,
): Uint8Array | undefined {
  const valid = splitValues(stored).find((one) => isValidRecord(one, nowMs, closed));
  return valid && split(valid).record;
}

/**
 * The record of an idempotency key after a merge. Different requests can have used it in the two ranges: each still gets its
 * own outcome when it is repeated.
 *
 * @param stored records of the key in both ranges
 * @returns undefined when none of them is valid
 */
export function joinRecords(
  stored: readonly Uint8Array[],
  nowMs: number,
  closed: ClosedKeyspaces,
): Uint8Array | undefined {
  const records = new Map<string, Uint8Array>();
  let bytes = 0;
  for (const one of stored.flatMap(splitValues)) {
    const name = keyText(split(one).fingerprint);
    const fits = records.size < JOINED_RECORDS_MAX && bytes + one.length <= JOINED_RECORDS_BYTES_MAX;
    if (!fits || records.has(name) || !isValidRecord(one, nowMs, closed)) continue;
    records.set(name, one);
    bytes += one.length;
  }
  const all = [...records.values()];
  if (all.length <= 1) return all.at(0);
  const ends = all.map((one) => readExpiry(one));
  return encodeStoredValue(
    JOINED_RECORDS_TYPE,
    encodeJoinedRecords(all),
    ends.includes(0) ? 0 : Math.max(...ends),
  );
}

/** The first outcome, or undefined when the key was used for another request. */
export function replay(stored: Uint8Array, fingerprint: Uint8Array): MutationOutcome | undefined {
  for (const one of splitValues(stored)) {
    const outcome = replayOne(one, fingerprint);
    if (outcome !== undefined) return outcome;
  }
  return undefined;
}

function replayOne(stored: Uint8Array, repeated: Uint8Array): MutationOutcome | undefined {
  const { fingerprint, record: bytes } = split(stored);
  if (!equalBytes(fingerprint, repeated)) return undefined;
  const record = readOperationRecord(bytes);
  // The statement continues with its general plan, which finds the reason itself.
  if (record.kind === OpKind.query && record.refusal !== undefined)
    return { ...APPLIED, replayed: true, payload: encodeTransactionAnswer({ failedCheck: 0, results: [] }) };
  const lacksAnswer = record.kind === OpKind.transaction && record.payload.length === 0;
  return {
    verdict: lacksAnswer && record.refusal === undefined ? 'answer-not-kept' : toVerdict(record),
    revision: record.revision,
    counter: record.counter,
    existed: record.existed,
    succeeded: record.succeeded,
    replayed: true,
    payload: record.kind === OpKind.deleteRange ? endOfDeletion(record) : record.payload,
  };
}

/**
 * Where a repeated deletion continues. The first one may have been complete, and the range divided since: its caller would
 * continue in the next range, and delete what others have written there.
 */
function endOfDeletion({ payload, keys: [deleted] }: OperationRecord): Uint8Array {
  if (payload.length > 0) return payload;
  return deleted.endKey.length > 0 ? deleted.endKey : LAST_KEY;
}

function toVerdict({ refusal }: OperationRecord): MutationVerdict {
  switch (refusal) {
    case undefined:
      return 'applied';
    case 'HF_PRECONDITION_FAILED':
      return 'condition-failed';
    case 'HF_VALUE_NOT_INTEGER':
      return 'not-integer';
    default: {
      const verdicts = Object.keys(DOCUMENT_VERDICTS) as readonly DocumentVerdict[];
      return verdicts.find((verdict) => DOCUMENT_VERDICTS[verdict] === refusal) ?? 'answer-too-large';
    }
  }
}
