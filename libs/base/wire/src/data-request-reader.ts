import {
  EMPTY_BYTES,
  type KeyspaceId,
  type RangeId,
  retainBytes,
  type Revision,
  toDataView,
} from '@holdfast/io';
import {
  Condition,
  type Consistency,
  isEvaluated,
  isExport,
  isOfInterval,
  isOfRange,
  isTransaction,
  isWrite,
  LEADERLESS_RANGE,
  OP_KIND_MAX,
  OpFlag,
  OpKind,
  valueBytesLimit,
} from './data-ops.ts';
import type { ErrorCode } from './errors.ts';
import { DATA_REQUEST, DATA_REQUEST_SLOT as SLOT, REQUEST_OP as OP } from './generated/layout.ts';
import { ProtocolError } from './holdfast-error.ts';
import {
  BATCH_OPS_MAX,
  DEADLINE_MS_MAX,
  EXPIRES_AT_MS_MAX,
  IDEMPOTENCY_KEY_BYTES_MAX,
  KEY_BYTES_MAX,
  VALUE_BYTES_MAX,
} from './limits.ts';
import { EXPORTED_VERSIONS_BYTES } from './stored-rows.ts';
import { getU53, putU53, isU53 } from './u53.ts';
import { scalarU32, scalarU53, scalarU8, vectorAt, verifyTable } from './verifier.ts';
import { WRITE_WINDOW_STEP } from './write-window.ts';
import { FINGERPRINT_BYTES } from './fingerprint.ts';
import { SCAN_SEGMENT_BYTES, type ScanSegment } from './scan-segment.ts';
import { type RowBlock, splitResult } from './row-block.ts';

/**
 * A verified batch of operations, read in place without an object per operation. The caller keeps indexes below
 * `count`. Byte accessors return views of the payload: copy what is kept longer than the request.
 *
 * A valid structure can still contain invalid values: see {@link refusal}, per operation.
 */
export class DataRequestReader {
  #bytes: Uint8Array;
  #view: DataView;
  /** Position of the first struct. */
  readonly #ops: number;
  /** Position of the first byte of the blob. */
  readonly #blob: number;

  /** The key that was read last, and its operation: each is needed several times, and a view costs as much as its use. */
  #key: Uint8Array = EMPTY_BYTES;
  #keyOp = -1;

  /** Number of operations; 1 .. BATCH_OPS_MAX. */
  readonly count: number;
  /** Milliseconds from arrival; 0 = the server's default. */
  readonly deadlineMs: number;
  readonly consistency: Consistency;
  readonly maxStalenessMs: number;
  readonly minRevision: Revision;
  /** The tenant of a gateway's request; 0 = the gateway itself, or several tenants with few requests. */
  readonly tenant: number;

  /** @throws ProtocolError for any invalid length, offset or number. */
  static read(payload: Uint8Array): DataRequestReader {
    return new DataRequestReader(payload);
  }

  private constructor(payload: Uint8Array) {
    const view = toDataView(payload);
    const table = verifyTable(view, DATA_REQUEST);
    const ops = vectorAt(view, table, SLOT.ops);
    const blob = vectorAt(view, table, SLOT.blob);
    this.#bytes = payload;
    this.#view = view;
    this.#ops = ops + 4;
    this.#blob = blob + 4;
    this.count = view.getUint32(ops, true);
    this.deadlineMs = Math.min(scalarU32(view, table, SLOT.deadlineMs), DEADLINE_MS_MAX);
    const consistency = scalarU8(view, table, SLOT.consistency);
    if (consistency > 2) throw new ProtocolError('malformed', 'consistency level');
    this.consistency = consistency as Consistency;
    this.maxStalenessMs = scalarU32(view, table, SLOT.maxStalenessMs);
    this.minRevision = scalarU53(view, table, SLOT.minRevision) as Revision;
    this.tenant = scalarU32(view, table, SLOT.tenant);
    this.#verifyOps(view.getUint32(blob, true));
  }

  /** Copies the batch if its payload is a small part of its memory. Existing views stay valid. */
  retain(): void {
    this.#bytes = retainBytes(this.#bytes);
    this.#view = toDataView(this.#bytes);
    this.#keyOp = -1;
  }

  /** The operations cover the blob without gaps: each begins where the previous one ends, and the last ends with it. */
  #verifyOps(blobLength: number): void {
    const { count } = this;
    if (count === 0 || count > BATCH_OPS_MAX)
      throw new ProtocolError('limit', `batch of ${count} operations`);
    const view = this.#view;
    let end = 0;
    let at = this.#ops;
    for (let i = 0; i < count; i++, at += OP.bytes) {
      if (view.getUint32(at + OP.blobOffset, true) !== end)
        throw new ProtocolError('malformed', 'op out of place');
      if (!isU53(view, at + OP.revision) || !isU53(view, at + OP.ttlMs)) {
        throw new ProtocolError('malformed', 'integer of 2^53 or more');
      }
      end +=
        view.getUint16(at + OP.keyLength, true) +
        view.getUint16(at + OP.endKeyLength, true) +
        view.getUint8(at + OP.contentTypeLength) +
        view.getUint32(at + OP.valueLength, true) +
        view.getUint8(at + OP.idempotencyLength);
    }
    if (end !== blobLength) throw new ProtocolError('malformed', 'ops and blob differ in length');
  }

  /** Why the operation is invalid, or undefined. It gets an error of its own; the connection stays open. */
  refusal(index: number): ErrorCode | undefined {
    const at = this.#at(index);
    const view = this.#view;
    const kind = view.getUint8(at + OP.kind);
    const keyLength = view.getUint16(at + OP.keyLength, true);
    if (keyLength > KEY_BYTES_MAX || view.getUint16(at + OP.endKeyLength, true) > KEY_BYTES_MAX) {
      return 'HF_KEY_TOO_LARGE';
    }
    const valueLength = view.getUint32(at + OP.valueLength, true);
    if (valueLength > VALUE_BYTES_MAX) {
      const isBatch = isTransaction(kind) || kind === OpKind.restoreRows;
      if (valueLength > valueBytesLimit(kind)) return isBatch ? 'HF_BATCH_TOO_LARGE' : 'HF_VALUE_TOO_LARGE';
    }
    if (kind === 0 || kind > OP_KIND_MAX) return 'HF_UNSUPPORTED';
    if (keyLength === 0 && !isOfInterval(kind) && !mayLackKey(kind)) return 'HF_KEY_INVALID';
    if (view.getUint8(at + OP.condition) > Condition.revisionEquals) return 'HF_UNSUPPORTED';
    if (kind === OpKind.increment && (valueLength !== 8 || Number.isNaN(this.delta(index)))) {
      return 'HF_BAD_REQUEST';
    }
    const expiresAtMs = this.expiresAtMs(index);
    if (expiresAtMs !== undefined && (kind !== OpKind.put || expiresAtMs > EXPIRES_AT_MS_MAX)) {
      return 'HF_BAD_REQUEST';
    }
    const writeParts =
      view.getUint8(at + OP.condition) |
      view.getUint8(at + OP.idempotencyLength) |
      view.getUint8(at + OP.contentTypeLength);
    if (kind === OpKind.deleteRange && view.getUint8(at + OP.condition) !== 0) return 'HF_BAD_REQUEST';
    if (kind === OpKind.putRows && view.getUint8(at + OP.condition) === Condition.exists)
      return 'HF_BAD_REQUEST';
    if (kind === OpKind.changeSet && this.rangeId(index) !== LEADERLESS_RANGE) return 'HF_UNSUPPORTED';
    const isOfKeyspace =
      kind === OpKind.dropKeyspace ||
      kind === OpKind.index ||
      kind === OpKind.fence ||
      kind === OpKind.schema;
    if (isOfKeyspace && writeParts !== 0) return 'HF_BAD_REQUEST';
    if (kind === OpKind.lookup && keyLength > IDEMPOTENCY_KEY_BYTES_MAX) return 'HF_IDEMPOTENCY_KEY_INVALID';
    const segment = kind === OpKind.scan ? this.segment(index) : undefined;
    if (segment !== undefined)
      return writeParts === 0 && segment.index < segment.total ? undefined : 'HF_BAD_REQUEST';
    const hasValue = valueLength !== (isExport(kind) ? EXPORTED_VERSIONS_BYTES : 0) && !isEvaluated(kind);
    if (!isWrite(kind) && (writeParts !== 0 || hasValue)) return 'HF_BAD_REQUEST';
    return undefined;
  }

  kind(index: number): OpKind {
    return this.#view.getUint8(this.#at(index) + OP.kind) as OpKind;
  }

  rangeId(index: number): RangeId {
    return this.#view.getUint32(this.#at(index) + OP.rangeId, true) as RangeId;
  }

  keyspaceId(index: number): KeyspaceId {
    return this.#view.getUint32(this.#at(index) + OP.keyspaceId, true) as KeyspaceId;
  }

  condition(index: number): Condition {
    return this.#view.getUint8(this.#at(index) + OP.condition) as Condition;
  }

  /** Write: the revision of the condition. Read: the revision to read, 0 = latest. */
  revision(index: number): Revision {
    return getU53(this.#view, this.#at(index) + OP.revision) as Revision;
  }

  /** 0 = no expiry, unless the operation has {@link expiresAtMs}. */
  ttlMs(index: number): number {
    return this.#hasExpiryTime(index) ? 0 : getU53(this.#view, this.#at(index) + OP.ttlMs);
  }

  /** Put: the time of expiry that the caller has fixed, in milliseconds since 1970; undefined when {@link ttlMs} applies. */
  expiresAtMs(index: number): number | undefined {
    return this.#hasExpiryTime(index) ? getU53(this.#view, this.#at(index) + OP.ttlMs) : undefined;
  }

  #hasExpiryTime(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.expiresAt) !== 0;
  }

  /** Milliseconds from arrival: that of the operation, otherwise that of the batch; 0 = the server's default. */
  opDeadlineMs(index: number): number {
    const own = this.#view.getUint32(this.#at(index) + OP.deadlineMs, true);
    return own === 0 ? this.deadlineMs : Math.min(own, DEADLINE_MS_MAX);
  }

  limit(index: number): number {
    return this.#view.getUint32(this.#at(index) + OP.limit, true);
  }

  /** In a leaderless keyspace: a level of `Consistency`, or 0 for that of the keyspace. */
  level(index: number): number {
    return this.#view.getUint8(this.#at(index) + OP.level);
  }

  limitBytes(index: number): number {
    return this.#view.getUint32(this.#at(index) + OP.limitBytes, true);
  }

  /** Write in a leaderless keyspace: its revision must be below this one; 0 = no bound. */
  beforeRevision(index: number): number {
    return this.limitBytes(index) * WRITE_WINDOW_STEP;
  }

  /** Write in a leaderless keyspace: earlier attempts may have been applied below this revision; 0 = there were none. */
  afterRevision(index: number): number {
    const steps = this.#view.getUint16(this.#at(index) + OP.retryWindow, true);
    return steps === 0 ? 0 : Math.max(0, this.limitBytes(index) + 1 - steps) * WRITE_WINDOW_STEP;
  }

  reverse(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.reverse) !== 0;
  }

  keysOnly(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.keysOnly) !== 0;
  }

  /** Scan: return the number of rows only. */
  countOnly(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.countOnly) !== 0;
  }

  /** See {@link OpFlag.includesExpired}. */
  includesExpired(index: number): boolean {
    const flags = this.#view.getUint8(this.#at(index) + OP.flags);
    return this.kind(index) === OpKind.get && (flags & OpFlag.includesExpired) !== 0;
  }

  /** Scan: return a snapshot with its revision. */
  pinned(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.pinned) !== 0;
  }

  /** Write: return whether the key had a value before. */
  returnExisted(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.returnExisted) !== 0;
  }

  /** Write: {@link ttlMs} is the default of the keyspace. */
  ttlByDefault(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.ttlByDefault) !== 0;
  }

  /** Corrects the time to live of a write with {@link ttlByDefault}, whose sender knew an outdated default. */
  setTtlMs(index: number, ttlMs: number): void {
    putU53(this.#view, this.#at(index) + OP.ttlMs, ttlMs);
  }

  /** Of a write: see {@link OpFlag.exceedsLimits}. */
  exceedsLimits(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.exceedsLimits) !== 0;
  }

  /** Of a write: see {@link OpFlag.isCompleteRestore}. */
  isCompleteRestore(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.isCompleteRestore) !== 0;
  }

  /** See {@link OpFlag.isStatement}. */
  isStatement(index: number): boolean {
    const flags = this.#view.getUint8(this.#at(index) + OP.flags);
    return (flags & OpFlag.isStatement) !== 0 && isTransaction(this.kind(index));
  }

  /** Write: the record of its idempotency key is kept for minutes instead of a day. */
  briefRecord(index: number): boolean {
    return (this.#view.getUint8(this.#at(index) + OP.flags) & OpFlag.briefRecord) !== 0;
  }

  keyLength(index: number): number {
    return this.#view.getUint16(this.#at(index) + OP.keyLength, true);
  }

  valueLength(index: number): number {
    return this.#view.getUint32(this.#at(index) + OP.valueLength, true);
  }

  /** The key; of a scan: the first key. */
  key(index: number): Uint8Array {
    if (index !== this.#keyOp) {
      const start = this.#start(index);
      this.#key = this.#bytes.subarray(start, start + this.keyLength(index));
      this.#keyOp = index;
    }
    return this.#key;
  }

  /** Scan: the key after the last; empty = to the end. */
  endKey(index: number): Uint8Array {
    const start = this.#start(index) + this.keyLength(index);
    return this.#bytes.subarray(start, start + this.#view.getUint16(this.#at(index) + OP.endKeyLength, true));
  }

  /** The fingerprint that the sender of a transaction has supplied, if any. */
  fingerprint(index: number): Uint8Array | undefined {
    const length = this.#view.getUint16(this.#at(index) + OP.endKeyLength, true);
    return length === FINGERPRINT_BYTES && isTransaction(this.kind(index)) ? this.endKey(index) : undefined;
  }

  /** The parts of a `putRows`, as views. They are not verified. */
  rowBlock(index: number): RowBlock {
    const { rows, result } = splitResult(this.value(index), this.isStatement(index));
    return { rows, result, key: this.key(index), condition: this.condition(index) };
  }

  contentType(index: number): Uint8Array {
    const length = this.#view.getUint8(this.#at(index) + OP.contentTypeLength);
    if (length === 0) return EMPTY_BYTES;
    const start = this.#contentTypeStart(index);
    return this.#bytes.subarray(start, start + length);
  }

  value(index: number): Uint8Array {
    const start = this.#valueStart(index);
    return this.#bytes.subarray(start, start + this.valueLength(index));
  }

  /** Of a scan; undefined = all keys. */
  segment(index: number): ScanSegment | undefined {
    if (this.valueLength(index) !== SCAN_SEGMENT_BYTES) return undefined;
    const value = toDataView(this.value(index));
    return { index: value.getUint32(0, true), total: value.getUint32(4, true) };
  }

  /** Key, end key, content type and value, which are consecutive. */
  content(index: number): Uint8Array {
    return this.#bytes.subarray(this.#start(index), this.#valueStart(index) + this.valueLength(index));
  }

  idempotencyLength(index: number): number {
    return this.#view.getUint8(this.#at(index) + OP.idempotencyLength);
  }

  /** Empty = none. */
  idempotencyKey(index: number): Uint8Array {
    const start = this.#valueStart(index) + this.valueLength(index);
    return this.#bytes.subarray(start, start + this.#view.getUint8(this.#at(index) + OP.idempotencyLength));
  }

  /** Increment: the number to add. NaN when it is not a safe integer. */
  delta(index: number): number {
    const delta = Number(this.#view.getBigInt64(this.#valueStart(index), true));
    return Number.isSafeInteger(delta) ? delta : Number.NaN;
  }

  #at(index: number): number {
    return this.#ops + index * OP.bytes;
  }

  #start(index: number): number {
    return this.#blob + this.#view.getUint32(this.#at(index) + OP.blobOffset, true);
  }

  #contentTypeStart(index: number): number {
    const at = this.#at(index);
    return (
      this.#start(index) +
      this.#view.getUint16(at + OP.keyLength, true) +
      this.#view.getUint16(at + OP.endKeyLength, true)
    );
  }

  #valueStart(index: number): number {
    return this.#contentTypeStart(index) + this.#view.getUint8(this.#at(index) + OP.contentTypeLength);
  }
}

function mayLackKey(kind: number): boolean {
  // A range can begin with a keyspace.
  const isBound = kind === OpKind.splitRange || kind === OpKind.mergeRange;
  return isBound || (isOfRange(kind) && kind !== OpKind.lookup);
}
