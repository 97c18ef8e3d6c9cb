import { compareBytes, EMPTY_BYTES, isWithin, type KeyInterval, type RangeId } from '@holdfast/io';
import type { WriteBatch } from '@holdfast/lsm';
import type { TouchedKey } from '@holdfast/wire';
import { writtenKeysIn } from '../writes/idempotency-record.ts';
import { readExpiry } from '../../../base/stored-value.ts';
import { EntryRowKeys } from '../indexes/entry-row-key.ts';
import type { RangeDescriptor } from '../descriptor.ts';
import {
  dataKey,
  ENTRY_PREFIX_BYTES,
  encodeEntryKey,
  encodeExpiryKey,
  encodeRecordKey,
  encodeSessionKey,
  indexOfEntryKey,
  isEntryKey,
  isExpiryKey,
  isExpiryOfRecord,
  isIdempotencyKey,
  isSessionKey,
  LOCAL_HEAD_BYTES,
  readExpiryKey,
} from '../../../base/tree-keys.ts';
import { isRecordWithin } from './row-owner.ts';
import type { Splitting } from '../../../log/commands/splitting.ts';

interface IndexOfRows {
  readonly keyspace: number;
  readonly rowKeys: EntryRowKeys;
}

/**
 * The local keys of the right half of a split while the left one still has all rows. Existing ones are copied in steps.
 * Those that are copied are then maintained by every write, so at each position of the log both spaces agree.
 *
 * Copies keep their revisions. An idempotency record with keys in both halves belongs to both, and so does every client session.
 */
export class LocalKeyCopier {
  readonly splitting: Splitting;
  readonly #left: RangeId;
  /** Of the right half. */
  readonly #rows: KeyInterval;
  readonly #indexes: ReadonlyMap<number, IndexOfRows>;

  constructor(left: Pick<RangeDescriptor, 'id' | 'end' | 'indexes'>, splitting: Splitting) {
    this.splitting = splitting;
    this.#left = left.id;
    this.#rows = { start: splitting.key, end: left.end };
    const kept = left.indexes.filter(({ state }) => state !== 'dropping' && state !== 'failed');
    this.#indexes = new Map(
      kept.map(({ id, keyspace, fields }) => [id, { keyspace, rowKeys: new EntryRowKeys(fields) }]),
    );
  }

  // Copies

  /** Copies a local key of the left half if the right one needs it. Locks are divided later. */
  copy(key: Uint8Array, value: Uint8Array, revision: number, batch: WriteBatch): void {
    const { right } = this.splitting;
    if (isEntryKey(key)) {
      const id = indexOfEntryKey(key);
      const index = this.#indexes.get(id);
      const entry = key.subarray(ENTRY_PREFIX_BYTES);
      if (index === undefined || !this.has(dataKey(index.keyspace, index.rowKeys.of(entry)))) return;
      batch.put(encodeEntryKey(right, id, entry), revision, value);
    } else if (isExpiryKey(key)) {
      // That of a record is written with its copy.
      if (isExpiryOfRecord(key)) return;
      const { dueMs, key: row } = readExpiryKey(key);
      if (this.has(row)) batch.put(encodeExpiryKey(right, dueMs, row), revision, EMPTY_BYTES);
    } else if (isIdempotencyKey(key)) {
      const isNeeded = writtenKeysIn(value).some((keys) => isRecordWithin(this.#rows, keys));
      if (isNeeded) this.#put(encodeRecordKey(right, key.subarray(LOCAL_HEAD_BYTES)), value, revision, batch);
    } else if (isSessionKey(key)) {
      this.#put(encodeSessionKey(right, key.subarray(LOCAL_HEAD_BYTES)), value, revision, batch);
    }
  }

  // Writes

  /** An index entry of a row has changed. @param value undefined: removed */
  entryChanged(
    row: Uint8Array,
    index: number,
    entry: Uint8Array,
    value: Uint8Array | undefined,
    revision: number,
    batch: WriteBatch,
  ): void {
    if (!this.has(row) || !this.#isCopied(encodeEntryKey(this.#left, index, entry))) return;
    const key = encodeEntryKey(this.splitting.right, index, entry);
    if (value === undefined) batch.delete(key, revision);
    else batch.put(key, revision, value);
  }

  /** A row expires. */
  rowExpires(row: Uint8Array, dueMs: number, revision: number, batch: WriteBatch): void {
    if (!this.has(row) || !this.#isCopied(encodeExpiryKey(this.#left, dueMs, row))) return;
    batch.put(encodeExpiryKey(this.splitting.right, dueMs, row), revision, EMPTY_BYTES);
  }

  /** The outcome of a write was recorded. */
  recorded(
    name: Uint8Array,
    keys: readonly TouchedKey[],
    record: Uint8Array,
    revision: number,
    batch: WriteBatch,
  ): void {
    if (!isRecordWithin(this.#rows, keys) || !this.#isCopied(encodeRecordKey(this.#left, name))) return;
    this.#put(encodeRecordKey(this.splitting.right, name), record, revision, batch);
  }

  /** The record of a client session was written. */
  sessionChanged(session: Uint8Array, record: Uint8Array, revision: number, batch: WriteBatch): void {
    if (!this.#isCopied(encodeSessionKey(this.#left, session))) return;
    this.#put(encodeSessionKey(this.splitting.right, session), record, revision, batch);
  }

  #put(key: Uint8Array, record: Uint8Array, revision: number, batch: WriteBatch): void {
    batch.put(key, revision, record);
    const dueMs = readExpiry(record);
    if (dueMs !== 0) batch.put(encodeExpiryKey(this.splitting.right, dueMs, key), revision, EMPTY_BYTES);
  }

  /** Whether the row goes to the right half. */
  has(row: Uint8Array): boolean {
    return isWithin(this.#rows, row);
  }

  #isCopied(localKey: Uint8Array): boolean {
    return compareBytes(localKey, this.splitting.copied) < 0;
  }
}
