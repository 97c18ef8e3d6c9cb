import { assert } from '@holdfast/io';
import { BATCH_BYTES_MAX, KEY_BYTES_MAX, MARK_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts';
import {
  assertRevision,
  copyInto,
  countRecords,
  KIND_DELETE,
  KIND_DELETE_RANGE,
  KIND_MARK,
  KIND_PUT,
  RECORD_HEAD_BYTES,
  recordBytes,
  writeRecordHead,
} from './record.ts';

const EMPTY = new Uint8Array(0);
const NOT_LOADED = { count: 0, bytes: 0 };

/**
 * Writes that take effect together: one growing buffer of records (see `record.ts`) without an object per write.
 * `clear` keeps the buffer, so a reused batch allocates nothing.
 *
 * Every call copies its keys and values. Limits: {@link KEY_BYTES_MAX}, {@link VALUE_BYTES_MAX}, {@link
 * MARK_BYTES_MAX}, {@link BATCH_BYTES_MAX}. Exceeding one is an assertion failure, so check input first.
 */
export class WriteBatch {
  #bytes: Uint8Array;
  #words: Uint32Array;
  #length = 0;
  #count = 0;
  #loaded = NOT_LOADED;

  /** @param bytes initial capacity. */
  constructor(bytes = 4_096) {
    const capacity = Math.max(64, (bytes + 3) & ~3);
    this.#bytes = new Uint8Array(capacity);
    this.#words = new Uint32Array(this.#bytes.buffer);
  }

  /** Records since the last `clear`, including marks. */
  get count(): number {
    return this.#count;
  }

  /** Bytes of this batch in a memtable or in the WAL. */
  get byteLength(): number {
    return this.#length;
  }

  /** The first records, which {@link markLoaded} has marked. */
  get loaded(): Readonly<Record<'count' | 'bytes', number>> {
    return this.#loaded;
  }

  clear(): void {
    this.#length = 0;
    this.#count = 0;
    this.#loaded = NOT_LOADED;
  }

  /**
   * Declares that all records so far are puts of keys that the tree has no version of, and that it has no other keys between them. A flush
   * with many such puts writes them as a table of its own, which is ingested into the bottom level without a merge.
   */
  markLoaded(): void {
    this.#loaded = { count: this.#count, bytes: this.#length };
  }

  /** Adds version `revision` of `key`. For the same key and revision the last call counts. */
  put(key: Uint8Array, revision: number, value: Uint8Array): void {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, 'a key has 1 .. KEY_BYTES_MAX bytes');
    assert(value.length <= VALUE_BYTES_MAX, 'a value has at most VALUE_BYTES_MAX bytes');
    assertRevision(revision);
    this.#append(key, revision, value, KIND_PUT);
  }

  /**
   * As {@link put}, for rows that come in bulk: the key is `prefix` and the first `keyBytes` of `row`, the value is the rest
   * of it.
   */
  putRow(prefix: Uint8Array, row: Uint8Array, keyBytes: number, revision: number): void {
    const keyLength = prefix.length + keyBytes;
    const valueLength = row.length - keyBytes;
    assert(keyLength > 0 && keyLength <= KEY_BYTES_MAX, 'a key has 1 .. KEY_BYTES_MAX bytes');
    assert(valueLength >= 0 && valueLength <= VALUE_BYTES_MAX, 'a value has at most VALUE_BYTES_MAX bytes');
    assertRevision(revision);
    const start = this.#open(keyLength, valueLength, revision, KIND_PUT);
    for (let i = 0; i < prefix.length; i++) this.#bytes[start + i] = prefix[i]!;
    this.#bytes.set(row, start + prefix.length);
  }

  /** Adds a tombstone: the key has no value for readers at `revision` or later. */
  delete(key: Uint8Array, revision: number): void {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, 'a key has 1 .. KEY_BYTES_MAX bytes');
    assertRevision(revision);
    this.#append(key, revision, EMPTY, KIND_DELETE);
  }

  /**
   * Deletes all keys in `[start, end)` (`undefined`: unbounded) for readers at `revision` or later. Hides all versions
   * at or below `revision`, including those of this batch.
   */
  deleteRange(start: Uint8Array | undefined, end: Uint8Array | undefined, revision: number): void {
    const from = start ?? EMPTY;
    const to = end ?? EMPTY;
    assert(
      from.length <= KEY_BYTES_MAX && to.length <= KEY_BYTES_MAX,
      'a bound has at most KEY_BYTES_MAX bytes',
    );
    assert(end === undefined || end.length > 0, 'the end of a range is a key or undefined');
    assertRevision(revision);
    this.#append(from, revision, to, KIND_DELETE_RANGE);
  }

  /**
   * Sets the mark of a group: opaque bytes that become durable together with this batch, never before it. An empty
   * state removes the mark. `group` is an integer in 0 .. 2^53-1.
   */
  mark(group: number, state: Uint8Array): void {
    assert(Number.isSafeInteger(group) && group >= 0, 'a group is an integer in 0 .. 2^53-1');
    assert(state.length <= MARK_BYTES_MAX, 'a mark has at most MARK_BYTES_MAX bytes');
    this.#append(EMPTY, group, state, KIND_MARK);
  }

  /** Appends all records of another batch. */
  append(other: WriteBatch): void {
    this.#reserve(this.#length + other.#length);
    this.#bytes.set(other.encoded(), this.#length);
    this.#length += other.#length;
    this.#count += other.#count;
  }

  /** The records: a view that is valid until the next change of this batch. */
  encoded(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** Replaces the content by records from `encoded`. False when they are damaged; the batch is then empty. */
  decode(records: Uint8Array): boolean {
    if (records.length % 4 !== 0 || records.length > BATCH_BYTES_MAX) return false;
    this.clear();
    this.#reserve(records.length);
    this.#bytes.set(records);
    const count = countRecords(this.#words, records.length);
    if (count < 0) return false;
    this.#length = records.length;
    this.#count = count;
    return true;
  }

  #append(key: Uint8Array, revision: number, value: Uint8Array, kind: number): void {
    const start = this.#open(key.length, value.length, revision, kind);
    copyInto(this.#bytes, start, key);
    copyInto(this.#bytes, start + key.length, value);
  }

  /** Writes the head of a record and makes room for the rest; gives the place of its key. */
  #open(keyLength: number, valueLength: number, revision: number, kind: number): number {
    const start = this.#length;
    const bytes = recordBytes(keyLength, valueLength);
    if (start + bytes > this.#bytes.length) this.#reserve(start + bytes);
    const end = start + bytes;
    // Clears the padding, which is in the last word.
    this.#words[(end >>> 2) - 1] = 0;
    writeRecordHead(this.#words, start >>> 2, keyLength, valueLength, revision, kind);
    this.#length = end;
    this.#count++;
    return start + RECORD_HEAD_BYTES;
  }

  #reserve(bytes: number): void {
    assert(bytes <= BATCH_BYTES_MAX, 'a batch has at most BATCH_BYTES_MAX bytes');
    if (bytes <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(bytes, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
    this.#words = new Uint32Array(grown.buffer);
  }
}
