import { assert, decodeUtf8, EMPTY_BYTES, type Revision, toDataView } from '@holdfast/io';
import { SCAN_ROW as ROW } from './generated/layout.ts';
import { GrowableBytes } from './growable-bytes.ts';
import { ProtocolError } from './holdfast-error.ts';
import { CONTENT_TYPE_BYTES_MAX, KEY_BYTES_MAX, SCAN_ROWS_MAX, VALUE_BYTES_MAX } from './limits.ts';
import { getU53, isU53, putU53 } from './u53.ts';

/** Of a row: its value expires. */
const EXPIRES_FLAG = 1;
/** Of a row: it has the id of a lease in place of the time. */
const LEASED_FLAG = 2;
/** Of a row: the node knows that its value is valid JSON on one line. */
const PLAIN_JSON_FLAG = 4;
const EXPIRY_BYTES = 8;
/** Longer byte arrays are copied by `set`. */
const SHORT_BYTES_MAX = 32;

/** Positions of a row in memory. */
export interface RowSpan {
  readonly key: Uint8Array;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly value: Uint8Array;
  readonly valueStart: number;
  readonly valueEnd: number;
  readonly revision: number;
}

/**
 * Rows of a scan: head, key, content type, value; head, key, … without gaps. They are written once and read in order,
 * so each row is contiguous.
 *
 * ```
 *  0            8              12           14                   15      16
 *  +------------+--------------+------------+--------------------+-------+-----+--------------+-------+
 *  | revision   | value length | key length | content type length| flags | key | content type | value |
 *  | u64 < 2^53 | u32          | u16        | u8                 | u8    |     |              |       |
 *  +------------+--------------+------------+--------------------+-------+-----+--------------+-------+
 * ```
 *
 * Flag 1: the value expires, and the time (u64 < 2^53, milliseconds since 1970) stands between
 * head and key. Flag 2: the id of a lease stands there instead. Flag 4: the value is valid JSON on one line.
 *
 * Collects the rows of one scan. Reused after `reset`.
 */
export class ScanRowsBuilder {
  readonly #rows = new GrowableBytes(4 * 1024);
  #count = 0;

  /** Rows so far; at most SCAN_ROWS_MAX. */
  get count(): number {
    return this.#count;
  }

  /** Size so far including heads, which the scan's byte limit refers to. */
  get byteLength(): number {
    return this.#rows.length;
  }

  get bytes(): Uint8Array {
    return this.#rows.bytes.subarray(0, this.#rows.length);
  }

  /** @param expiresAtMs milliseconds since 1970; 0 = never @param lease in place of `expiresAtMs` */
  add(
    key: Uint8Array,
    value: Uint8Array,
    revision: number,
    contentType: Uint8Array = EMPTY_BYTES,
    expiresAtMs = 0,
    lease?: number,
  ): void {
    assert(this.#count < SCAN_ROWS_MAX, 'more than SCAN_ROWS_MAX rows');
    assert(key.length <= KEY_BYTES_MAX && value.length <= VALUE_BYTES_MAX, 'key or value above its limit');
    assert(contentType.length <= CONTENT_TYPE_BYTES_MAX, 'content type longer than CONTENT_TYPE_BYTES_MAX');
    const rows = this.#rows;
    const flags = lease === undefined ? (expiresAtMs === 0 ? 0 : EXPIRES_FLAG) : LEASED_FLAG;
    // One reservation: a second one could replace `rows.view`.
    const at = rows.reserve(flags === 0 ? ROW.bytes : ROW.bytes + EXPIRY_BYTES);
    putU53(rows.view, at + ROW.revision, revision);
    rows.view.setUint32(at + ROW.valueLength, value.length, true);
    rows.view.setUint32(at + ROW.keyLength, key.length | (contentType.length << 16), true);
    rows.view.setUint8(at + ROW.flags, flags);
    if (flags !== 0) putU53(rows.view, at + ROW.bytes, lease ?? expiresAtMs);
    rows.append(key);
    if (contentType.length > 0) rows.append(contentType);
    if (value.length > 0) rows.append(value);
    this.#count++;
  }

  /**
   * Adds a row from its position in memory, like {@link add} but without views of its parts.
   * @param keySkip bytes before the key that are internal to the store
   * @param valueSkip the same for the value; content type and value follow without a gap
   * @param keysOnly omit the value
   * @param isPlainJson the value is known to be valid JSON on one line
   */
  addSpan(
    row: RowSpan,
    keySkip: number,
    valueSkip: number,
    contentTypeLength: number,
    keysOnly: boolean,
    isPlainJson = false,
  ): void {
    assert(this.#count < SCAN_ROWS_MAX, 'more than SCAN_ROWS_MAX rows');
    const keyStart = row.keyStart + keySkip;
    const keyLength = row.keyEnd - keyStart;
    const restStart = row.valueStart + valueSkip;
    const valueLength = keysOnly ? 0 : row.valueEnd - restStart - contentTypeLength;
    assert(keyLength <= KEY_BYTES_MAX && valueLength <= VALUE_BYTES_MAX, 'key or value above its limit');
    const rows = this.#rows;
    const at = rows.reserve(ROW.bytes + keyLength + contentTypeLength + valueLength);
    const { view, bytes } = rows;
    putU53(view, at + ROW.revision, row.revision);
    view.setUint32(at + ROW.valueLength, valueLength, true);
    view.setUint32(at + ROW.keyLength, keyLength | (contentTypeLength << 16), true);
    if (isPlainJson && !keysOnly) view.setUint8(at + ROW.flags, PLAIN_JSON_FLAG);
    let to = at + ROW.bytes;
    // For a short key a loop takes a quarter of the time of a view and `set`.
    const { key } = row;
    if (keyLength <= SHORT_BYTES_MAX) for (let i = 0; i < keyLength; i++) bytes[to + i] = key[keyStart + i];
    else bytes.set(key.subarray(keyStart, row.keyEnd), to);
    to += keyLength;
    bytes.set(row.value.subarray(restStart, restStart + contentTypeLength + valueLength), to);
    this.#count++;
  }

  reset(): void {
    this.#rows.reset();
    this.#count = 0;
  }
}

/**
 * A cursor over verified rows: `while (rows.next()) use(rows.key, …)`. Starts before the first row. Returns views of
 * the payload: copy what is kept longer.
 */
export class ScanRowsReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;
  #end = 0;
  #left: number;

  /** @param bytes value of a response whose rows `verifyScanRows` has accepted. */
  constructor(bytes: Uint8Array, count: number) {
    this.#bytes = bytes;
    this.#view = toDataView(bytes);
    this.#left = count;
  }

  /** Moves to the next row; false when there is none. */
  next(): boolean {
    if (this.#left === 0) return false;
    this.#left--;
    this.#at = this.#end;
    this.#end += rowBytes(this.#view, this.#at);
    return true;
  }

  get revision(): Revision {
    return getU53(this.#view, this.#at + ROW.revision) as Revision;
  }

  /** When the value expires, milliseconds since 1970; 0 = never. */
  get expiresAtMs(): number {
    return this.#readLifetime(EXPIRES_FLAG) ?? 0;
  }

  /** The id of the lease of the value, if it has one. */
  get lease(): number | undefined {
    return this.#readLifetime(LEASED_FLAG);
  }

  /** Whether the value is known to be valid JSON on one line. */
  get isPlainJson(): boolean {
    return (this.#view.getUint8(this.#at + ROW.flags) & PLAIN_JSON_FLAG) !== 0;
  }

  #readLifetime(flag: number): number | undefined {
    const hasFlag = (this.#view.getUint8(this.#at + ROW.flags) & flag) !== 0;
    return hasFlag ? getU53(this.#view, this.#at + ROW.bytes) : undefined;
  }

  get key(): Uint8Array {
    const start = this.keyStart;
    return this.#bytes.subarray(start, start + this.#keyLength);
  }

  /** A copy of the key. */
  keyCopy(): Uint8Array {
    const start = this.keyStart;
    // `slice` of a `Buffer` would return a view.
    return Uint8Array.prototype.slice.call(this.#bytes, start, start + this.#keyLength);
  }

  /** The key as text; undefined when its bytes are not UTF-8. */
  keyText(): string | undefined {
    return decodeUtf8(this.key);
  }

  /** Whether the content type has exactly these bytes. */
  contentTypeIs(bytes: Uint8Array): boolean {
    const { length } = bytes;
    if (this.#view.getUint8(this.#at + ROW.contentTypeLength) !== length) return false;
    const start = this.keyStart + this.#keyLength;
    for (let i = 0; i < length; i++) if (this.#bytes[start + i] !== bytes[i]) return false;
    return true;
  }

  get contentType(): Uint8Array {
    const start = this.keyStart + this.#keyLength;
    return this.#bytes.subarray(start, start + this.#view.getUint8(this.#at + ROW.contentTypeLength));
  }

  get value(): Uint8Array {
    return this.#bytes.subarray(this.valueStart, this.#end);
  }

  /** The memory of all rows. The current one has its key, content type and value there without gaps, from {@link keyStart} on. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  get keyEnd(): number {
    return this.keyStart + this.#keyLength;
  }

  get valueStart(): number {
    return this.#end - this.#view.getUint32(this.#at + ROW.valueLength, true);
  }

  get valueEnd(): number {
    return this.#end;
  }

  get keyStart(): number {
    return this.#at + ROW.bytes + expiryBytes(this.#view, this.#at);
  }

  get #keyLength(): number {
    return this.#view.getUint16(this.#at + ROW.keyLength, true);
  }
}

/**
 * Checks that exactly `count` rows cover `view[start .. end)` without gaps.
 * @throws ProtocolError
 */
export function verifyScanRows(view: DataView, start: number, end: number, count: number): void {
  if (count > SCAN_ROWS_MAX) throw new ProtocolError('limit', `${count} rows`);
  let at = start;
  for (let i = 0; i < count; i++) {
    if (end - at < ROW.bytes || !isU53(view, at + ROW.revision))
      throw new ProtocolError('malformed', 'row head');
    const expiry = expiryBytes(view, at);
    if (expiry > 0 && (end - at < ROW.bytes + expiry || !isU53(view, at + ROW.bytes)))
      throw new ProtocolError('malformed', 'row expiry');
    at += rowBytes(view, at);
  }
  if (at !== end) throw new ProtocolError('malformed', 'rows and bytes differ in length');
}

function rowBytes(view: DataView, at: number): number {
  return (
    ROW.bytes +
    expiryBytes(view, at) +
    view.getUint16(at + ROW.keyLength, true) +
    view.getUint8(at + ROW.contentTypeLength) +
    view.getUint32(at + ROW.valueLength, true)
  );
}

function expiryBytes(view: DataView, at: number): number {
  return (view.getUint8(at + ROW.flags) & (EXPIRES_FLAG | LEASED_FLAG)) === 0 ? 0 : EXPIRY_BYTES;
}
