import { assert, EMPTY_BYTES, loadU16, loadU32, loadU53, storeU16, storeU32, storeU53 } from '@holdfast/io';
import { GrowableBytes } from './growable-bytes.ts';
import { ProtocolError } from './holdfast-error.ts';
import { KEY_BYTES_MAX } from './limits.ts';
import type { RowSpan } from './scan-rows.ts';
import { isU53, putU53 } from './u53.ts';

/**
 * Stored versions of keys, for backups and for blocks of new rows. Each has a head, the key and the stored value, without gaps. They are in key
 * order, and the versions of one key are from new to old.
 *
 * ```
 *  0            8              12           14     15      16
 *  +------------+--------------+------------+------+-------+-----+--------------+
 *  | revision   | value length | key length | kind | 0     | key | stored value |
 *  | u64 < 2^53 | u32          | u16        | u8   | u8    |     |              |
 *  +------------+--------------+------------+------+-------+-----+--------------+
 * ```
 *
 * Kind 0: the key was deleted, there is no value. Kind 1: a value. Its format is in `docs/formats/backup.md`.
 */
const HEAD_BYTES = 16;
/** The first byte of a stored value with an expiry or a lease. Otherwise it is 0. */
const VALUE_EXPIRES = 1;
const VALUE_LEASED = 4;
/** Most bytes of a stored value beside the user's own: head, content type and expiry. */
const STORED_OVERHEAD_BYTES = 1024;

/** Bytes of rows in one response to an export, and in one request to restore. The first row is always included. */
export const STORED_ROWS_BYTES_TARGET = 512 * 1024;
/** Most bytes of a page of an export: the usual size, and one more record of an idempotency key of the largest size. */
export const STORED_ROWS_BYTES_MAX = 11 * 1024 * 1024;

/** Builds stored rows. Reusable after `reset`. */
export class StoredRowsBuilder {
  readonly #rows: GrowableBytes;
  #count = 0;

  /** @param capacity expected bytes */
  constructor(capacity: number = 256 * 1024) {
    this.#rows = new GrowableBytes(capacity);
  }

  get count(): number {
    return this.#count;
  }

  get byteLength(): number {
    return this.#rows.length;
  }

  /** A view until the next call. */
  get bytes(): Uint8Array {
    return this.#rows.bytes.subarray(0, this.#rows.length);
  }

  /** @param value undefined: deleted */
  add(key: Uint8Array, value: Uint8Array | undefined, revision: number): void {
    const at = this.#head(key.length, value?.length ?? 0, revision, value !== undefined);
    const { bytes } = this.#rows;
    bytes.set(key, at);
    if (value !== undefined) bytes.set(value, at + key.length);
  }

  /** Adds a value that does not expire. */
  addValue(key: Uint8Array, contentType: Uint8Array, value: Uint8Array, revision: number): void {
    const keyAt = this.#head(key.length, 2 + contentType.length + value.length, revision, true);
    const { bytes } = this.#rows;
    const at = keyAt + key.length;
    bytes.set(key, keyAt);
    bytes[at] = 0;
    bytes[at + 1] = contentType.length;
    bytes.set(contentType, at + 2);
    bytes.set(value, at + 2 + contentType.length);
  }

  /**
   * Adds a row of the tree from the buffer in which it is, without the flags that only the tree has.
   * @param keySkip first bytes of the key to omit
   */
  addSpan(row: RowSpan, keySkip: number, isValue: boolean): void {
    const keyStart = row.keyStart + keySkip;
    const keyBytes = row.keyEnd - keyStart;
    const valueBytes = isValue ? row.valueEnd - row.valueStart : 0;
    const at = this.#head(keyBytes, valueBytes, row.revision, isValue);
    const { bytes } = this.#rows;
    const { key } = row;
    for (let i = 0; i < keyBytes; i++) bytes[at + i] = key[keyStart + i];
    if (!isValue) return;
    bytes.set(row.value.subarray(row.valueStart, row.valueEnd), at + keyBytes);
    bytes[at + keyBytes] &= VALUE_EXPIRES | VALUE_LEASED;
  }

  /** The rows with a foot behind them: a view until the next row is added. The builder is empty then. */
  finish(foot: Uint8Array): Uint8Array {
    this.#rows.append(foot);
    const { bytes } = this;
    this.#rows.length = 0;
    this.#count = 0;
    return bytes;
  }

  reset(): void {
    this.#rows.reset();
    this.#count = 0;
  }

  /** Writes a head and reserves the rest. Returns the position of the key. */
  #head(keyBytes: number, valueBytes: number, revision: number, isValue: boolean): number {
    assert(keyBytes <= KEY_BYTES_MAX, 'key above its limit');
    const rows = this.#rows;
    const at = rows.reserve(HEAD_BYTES + keyBytes + valueBytes);
    putU53(rows.view, at, revision);
    storeU32(rows.bytes, at + 8, valueBytes);
    storeU16(rows.bytes, at + 12, keyBytes);
    storeU16(rows.bytes, at + 14, isValue ? 1 : 0);
    this.#count++;
    return at + HEAD_BYTES;
  }
}

/** Iterates over stored rows in place: `while (rows.next()) rows.key …`. Accessors return views. */
export class StoredRowsReader {
  /** The position of the current row, from 0. */
  index = -1;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #start = 0;
  #keyStart = 0;
  #valueStart = 0;
  #end = 0;
  #beforeStart = 0;
  #beforeEnd = 0;

  readonly #isChecked: boolean;
  readonly #isOrdered: boolean;

  /**
   * @param isChecked another reader has been through the same rows: they are taken as they are
   * @param isOrdered false: the rows can be in any order
   */
  constructor(bytes: Uint8Array, isChecked = false, isOrdered = true) {
    this.#isOrdered = isOrdered;
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#isChecked = isChecked;
  }

  /** Moves to the next row and verifies it and its order. @throws ProtocolError when the bytes are not stored rows */
  next(): boolean {
    const bytes = this.#bytes;
    const start = this.#end;
    if (start >= bytes.length) return false;
    this.index++;
    if (this.#isChecked) {
      this.#start = start;
      this.#keyStart = start + HEAD_BYTES;
      this.#valueStart = this.#keyStart + loadU16(bytes, start + 12);
      this.#end = this.#valueStart + loadU32(bytes, start + 8);
      return true;
    }
    if (start + HEAD_BYTES > bytes.length) throw malformed('a row without a head');
    const keyBytes = loadU16(bytes, start + 12);
    const valueBytes = loadU32(bytes, start + 8);
    const kind = loadU16(bytes, start + 14);
    const keyStart = start + HEAD_BYTES;
    const end = keyStart + keyBytes + valueBytes;
    if (end > bytes.length || keyBytes === 0 || keyBytes > KEY_BYTES_MAX) throw malformed('length of a row');
    if (kind > 1 || (kind === 0 && valueBytes > 0) || !isU53(this.#view, start))
      throw malformed('head of a row');
    if (kind === 1 && !isStored(bytes, keyStart + keyBytes, end)) throw malformed('a stored value');
    const before = this.#start;
    const isFirst = start === 0;
    this.#beforeStart = this.#keyStart;
    this.#beforeEnd = this.#valueStart;
    this.#start = start;
    this.#keyStart = keyStart;
    this.#valueStart = keyStart + keyBytes;
    this.#end = end;
    if (this.#isOrdered && !isFirst && !this.#isBehind(before)) throw malformed('rows out of order');
    return true;
  }

  get revision(): number {
    return loadU53(this.#bytes, this.#start);
  }

  get isValue(): boolean {
    return this.#bytes[this.#start + 14] === 1;
  }

  get key(): Uint8Array {
    return this.#bytes.subarray(this.#keyStart, this.#valueStart);
  }

  /** Where key and value are in the rows: `[keyStart, valueStart)` and `[valueStart, valueEnd)`. */
  get keyStart(): number {
    return this.#keyStart;
  }

  get valueStart(): number {
    return this.#valueStart;
  }

  get valueEnd(): number {
    return this.#end;
  }

  get keyBytes(): number {
    return this.#valueStart - this.#keyStart;
  }

  /** Key and value, one behind the other. */
  get content(): Uint8Array {
    return this.#bytes.subarray(this.#keyStart, this.#end);
  }

  /** The value expires. */
  get expires(): boolean {
    return this.#valueStart < this.#end && (this.#bytes[this.#valueStart] & VALUE_EXPIRES) !== 0;
  }

  /** The value is attached to a lease. */
  get isLeased(): boolean {
    return this.#valueStart < this.#end && (this.#bytes[this.#valueStart] & VALUE_LEASED) !== 0;
  }

  /** In the format of the tree. */
  get value(): Uint8Array {
    return this.#bytes.subarray(this.#valueStart, this.#end);
  }

  /** Whether the previous row has the same key. */
  get isSameKey(): boolean {
    return this.#start > 0 && this.#compareToBefore() === 0;
  }

  #isBehind(before: number): boolean {
    const order = this.#compareToBefore();
    return order > 0 || (order === 0 && this.revision < loadU53(this.#bytes, before));
  }

  #compareToBefore(): number {
    const bytes = this.#bytes;
    const [start, beforeStart] = [this.#keyStart, this.#beforeStart];
    const length = this.#valueStart - start;
    const beforeLength = this.#beforeEnd - beforeStart;
    const common = Math.min(length, beforeLength);
    for (let i = 0; i < common; i++) {
      const difference = bytes[start + i] - bytes[beforeStart + i];
      if (difference !== 0) return difference;
    }
    return length - beforeLength;
  }
}

/** Whether the bytes begin like a stored value: flags, content type, expiry or lease. */
function isStored(bytes: Uint8Array, start: number, end: number): boolean {
  if (start + 2 > end || end - start > STORED_ROWS_BYTES_MAX - STORED_OVERHEAD_BYTES) return false;
  const flags = bytes[start];
  if (flags !== 0 && flags !== VALUE_EXPIRES && flags !== VALUE_LEASED) return false;
  return start + 2 + bytes[start + 1] + (flags === 0 ? 0 : 8) <= end;
}

function malformed(detail: string): ProtocolError {
  return new ProtocolError('malformed', detail);
}

/** The versions that an export requests: the value of its operation. */
export interface ExportedVersions {
  /** 0: the newest value of each key. Otherwise all versions above this revision, including deletions. */
  readonly after: number;
  /** Only versions of the first key below this revision, because an earlier page had the others. 0: all. */
  readonly below: number;
}

export const EXPORTED_VERSIONS_BYTES = 16;

/** `u64 after | u64 below` */
export function encodeExportedVersions({ after, below }: ExportedVersions): Uint8Array {
  const bytes = new Uint8Array(EXPORTED_VERSIONS_BYTES);
  storeU53(bytes, 0, after);
  storeU53(bytes, 8, below);
  return bytes;
}

/** Undefined for any other bytes. */
export function readExportedVersions(bytes: Uint8Array): ExportedVersions | undefined {
  const [after, below] = [loadU53(bytes, 0), loadU53(bytes, 8)];
  return Number.isNaN(after + below) ? undefined : { after, below };
}

/** One response to an export. The versions of a key can be distributed over several pages. */
export interface ExportPage {
  /**
   * Where the next page of this range begins: the key, and {@link ExportedVersions.below}. Undefined after the last
   * page.
   */
  readonly resume: { readonly key: Uint8Array; readonly below: number } | undefined;
  /** Stored rows. */
  readonly rows: Uint8Array;
}

const PAGE_FOOT_BYTES = 10;

/**
 * `stored rows | resume key | u64 below | u16 bytes of the resume key`
 * @param rows is empty afterwards
 * @returns a view, until rows are added again
 */
export function encodeExportPage(rows: StoredRowsBuilder, resume: ExportPage['resume']): Uint8Array {
  const { key, below } = resume ?? { key: EMPTY_BYTES, below: 0 };
  const foot = new Uint8Array(key.length + PAGE_FOOT_BYTES);
  foot.set(key);
  storeU53(foot, key.length, below);
  storeU16(foot, key.length + 8, key.length);
  return rows.finish(foot);
}

/** @throws ProtocolError */
export function readExportPage(bytes: Uint8Array): ExportPage {
  const foot = bytes.length - PAGE_FOOT_BYTES;
  const keyBytes = foot < 0 ? 0 : loadU16(bytes, foot + 8);
  const below = foot < 0 ? Number.NaN : loadU53(bytes, foot);
  if (foot < keyBytes || Number.isNaN(below)) throw malformed('page of an export');
  const rows = bytes.subarray(0, foot - keyBytes);
  const key = bytes.subarray(foot - keyBytes, foot);
  return { resume: keyBytes === 0 ? undefined : { key, below }, rows };
}
