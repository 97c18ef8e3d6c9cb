import { assert, EMPTY_BYTES, encodeInt64, type Kernels, type KeyspaceId, type RangeId } from '@holdfast/io';
import { Condition, type Consistency, isTransaction, OpFlag, OpKind, valueBytesLimit } from './data-ops.ts';
import {
  encodeFrame,
  FRAME_HEADER_BYTES,
  FrameType,
  type PayloadSource,
  TRACE_CONTEXT_BYTES,
} from './frame.ts';
import { DATA_REQUEST, DATA_REQUEST_SLOT as SLOT, REQUEST_OP as OP } from './generated/layout.ts';
import { GrowableBytes } from './growable-bytes.ts';
import {
  BATCH_OPS_MAX,
  CONTENT_TYPE_BYTES_MAX,
  DEADLINE_MS_MAX,
  FRAME_BYTES_MAX,
  IDEMPOTENCY_KEY_BYTES_MAX,
  KEY_BYTES_MAX,
} from './limits.ts';
import { TableTemplate, vectorStart, writeVector } from './table-template.ts';
import { putU53 } from './u53.ts';
import { WRITE_WINDOW_STEP, type WriteWindow } from './write-window.ts';
import { SCAN_SEGMENT_BYTES, type ScanSegment } from './scan-segment.ts';

/** Options of a write. */
export interface WriteOptions extends WriteWindow {
  readonly condition?: Condition;
  /** For {@link Condition.revisionEquals}. */
  readonly revision?: number;
  /** Put: time to live in milliseconds; 0 = no expiry. */
  readonly ttlMs?: number;
  /** See {@link OpFlag.ttlByDefault}. */
  readonly ttlByDefault?: boolean;
  /** See {@link OpFlag.exceedsLimits}. */
  readonly exceedsLimits?: boolean;
  /** See {@link OpFlag.isCompleteRestore}. */
  readonly isCompleteRestore?: boolean;
  /** See {@link OpFlag.isStatement}. */
  readonly isStatement?: boolean;
  /** Put: the time of expiry in milliseconds since 1970, in place of `ttlMs`; 0 = not given. */
  readonly expiresAtMs?: number;
  /** Put: at most CONTENT_TYPE_BYTES_MAX bytes. */
  readonly contentType?: Uint8Array;
  /** At most IDEMPOTENCY_KEY_BYTES_MAX bytes; empty = none. */
  readonly idempotencyKey?: Uint8Array;
  /** See {@link OpFlag.briefRecord}. */
  readonly briefRecord?: boolean;
  /** Milliseconds from arrival; 0 = the batch's. */
  readonly deadlineMs?: number;
  /** Return whether the key had a value before. */
  readonly returnExisted?: boolean;
  /** Of a leaderless keyspace; 0 = that of the keyspace. */
  readonly level?: number;
  /** What the write replaces, where concurrent values are kept: at most KEY_BYTES_MAX bytes; empty = nothing. */
  readonly context?: Uint8Array;
  /** Transaction: FINGERPRINT_BYTES bytes that identify its request; empty = its steps do. */
  readonly fingerprint?: Uint8Array;
}

export interface DeleteRangeOptions extends WriteWindow, Pick<WriteOptions, 'level' | 'revision'> {
  /** Most keys; 0 = the server's limit. */
  readonly limit?: number;
  readonly idempotencyKey?: Uint8Array;
  /** See {@link OpFlag.briefRecord}. */
  readonly briefRecord?: boolean;
  readonly deadlineMs?: number;
}

export interface ScanOptions {
  /** Most rows; 0 = the server's limit. */
  readonly limit?: number;
  /** Most bytes of rows; 0 = the server's limit. */
  readonly limitBytes?: number;
  readonly reverse?: boolean;
  readonly keysOnly?: boolean;
  readonly segment?: ScanSegment | undefined;
  /** Return the number of rows only. `limit` bounds it. */
  readonly countOnly?: boolean;
  /** Without a revision: the response is a snapshot and has its revision. */
  readonly pinned?: boolean;
  /** Read at this revision; 0 = latest. */
  readonly revision?: number;
  readonly deadlineMs?: number;
  /** Of a leaderless keyspace; 0 = that of the keyspace. */
  readonly level?: number;
}

/** Options of the whole batch. */
export interface DataRequestHead {
  /** Milliseconds from arrival; 0 = the server's default. */
  readonly deadlineMs: number;
  readonly consistency: Consistency;
  /** For `bounded`. */
  readonly maxStalenessMs: number;
  /** Minimal revision for read-your-writes; 0 = none. */
  readonly minRevision: number;
  /** The tenant of a gateway's request, u32; 0 = the gateway itself, or several tenants with few requests. */
  readonly tenant?: number;
}

const NO_WRITE_OPTIONS: WriteOptions = {};
const NO_SCAN_OPTIONS: ScanOptions = {};
const TEMPLATE = new TableTemplate(DATA_REQUEST);
const OPS_AT = vectorStart(TEMPLATE.bytes, 8);

/**
 * A batch of operations for any ranges of one node. Reused after each frame, without an allocation per operation. The
 * caller has validated external input, so limits are assertions here. Each method returns the index of the operation,
 * which identifies its response.
 */
export class DataRequestBuilder implements PayloadSource {
  readonly #ops = new GrowableBytes(64 * OP.bytes);
  readonly #blob = new GrowableBytes(16 * 1024);
  #count = 0;
  #head: DataRequestHead | undefined;

  /** Operations in the batch; at most BATCH_OPS_MAX. */
  get count(): number {
    return this.#count;
  }

  /** Size of the payload, in bytes. */
  get byteLength(): number {
    return vectorStart(OPS_AT + 4 + this.#ops.length, 4) + 4 + this.#blob.length;
  }

  /** Whether another operation with `bytes` of key, value and other data fits into the frame. */
  fits(bytes: number): boolean {
    return (
      this.#count < BATCH_OPS_MAX &&
      FRAME_HEADER_BYTES + TRACE_CONTEXT_BYTES + this.byteLength + OP.bytes + bytes <= FRAME_BYTES_MAX
    );
  }

  /** @param revision read at this revision; 0 = latest. */
  get(
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    revision = 0,
    deadlineMs = 0,
    level = 0,
    includesExpired = false,
    pinned = false,
  ): number {
    const flags = (includesExpired ? OpFlag.includesExpired : 0) | (pinned ? OpFlag.pinned : 0);
    return this.#read(OpKind.get, range, keyspace, key, revision, deadlineMs, level, flags);
  }

  getRevision(
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    revision = 0,
    deadlineMs = 0,
    level = 0,
  ): number {
    return this.#read(OpKind.getRevision, range, keyspace, key, revision, deadlineMs, level);
  }

  put(
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    value: Uint8Array,
    options: WriteOptions = NO_WRITE_OPTIONS,
  ): number {
    return this.write(OpKind.put, range, keyspace, key, value, options);
  }

  delete(
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    options: WriteOptions = NO_WRITE_OPTIONS,
  ): number {
    return this.write(OpKind.delete, range, keyspace, key, EMPTY_BYTES, options);
  }

  /** @param delta a safe integer, sent as 8 bytes, two's complement, little-endian. */
  increment(
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    delta: number,
    options: WriteOptions = NO_WRITE_OPTIONS,
  ): number {
    assert(Number.isSafeInteger(delta), 'delta is a safe integer');
    const value = encodeInt64(delta);
    return this.write(OpKind.increment, range, keyspace, key, value, options);
  }

  /** Deletes keys from `start` (included) to `end` (excluded; empty = to the last). */
  deleteRange(
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
    options: DeleteRangeOptions = NO_WRITE_OPTIONS,
  ): number {
    assert(start.length <= KEY_BYTES_MAX && end.length <= KEY_BYTES_MAX, 'key longer than KEY_BYTES_MAX');
    const { idempotencyKey = EMPTY_BYTES } = options;
    assert(idempotencyKey.length <= IDEMPOTENCY_KEY_BYTES_MAX, 'idempotency key too long');
    const flags = options.briefRecord === true ? OpFlag.briefRecord : 0;
    const { revision = 0, deadlineMs = 0 } = options;
    const at = this.#op(OpKind.deleteRange, flags, range, keyspace, start, revision, deadlineMs);
    this.#leaderless(at, options);
    const { view } = this.#ops;
    view.setUint32(at + OP.limit, options.limit ?? 0, true);
    view.setUint16(at + OP.endKeyLength, end.length, true);
    view.setUint8(at + OP.idempotencyLength, idempotencyKey.length);
    this.#blob.append(end);
    if (idempotencyKey.length > 0) this.#blob.append(idempotencyKey);
    return this.#count++;
  }

  /** Closes the keyspace in the range of `start`, and removes at most `limit` keys from there on; 0 = none. */
  dropKeyspace(range: RangeId, keyspace: KeyspaceId, start: Uint8Array, limit = 0, deadlineMs = 0): number {
    assert(start.length <= KEY_BYTES_MAX, 'key longer than KEY_BYTES_MAX');
    const at = this.#op(OpKind.dropKeyspace, 0, range, keyspace, start, 0, deadlineMs);
    this.#ops.view.setUint32(at + OP.limit, limit, true);
    return this.#count++;
  }

  /** Creates or drops an index in the range of `start`. @param request encoded by `encodeIndexRequest` */
  index(
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    request: Uint8Array,
    deadlineMs = 0,
  ): number {
    return this.#message(OpKind.index, 0, range, keyspace, start, EMPTY_BYTES, request, 0, deadlineMs);
  }

  /** Sets or removes a schema in the range of `start`. @param request encoded by `encodeSchemaChange` */
  schema(
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    request: Uint8Array,
    deadlineMs = 0,
  ): number {
    return this.#message(OpKind.schema, 0, range, keyspace, start, EMPTY_BYTES, request, 0, deadlineMs);
  }

  /** Requests the part of a query for `[start, end)` from `range`. @param request encoded by the query library */
  query(
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
    request: Uint8Array,
    {
      revision = 0,
      pinned = false,
      deadlineMs = 0,
    }: Pick<ScanOptions, 'revision' | 'pinned' | 'deadlineMs'> = {},
  ): number {
    const flags = pinned ? OpFlag.pinned : 0;
    return this.#message(OpKind.query, flags, range, keyspace, start, end, request, revision, deadlineMs);
  }

  /** Like {@link query}. @param request from `encodeMaintenanceRequest` */
  maintenance(
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
    request: Uint8Array,
    {
      revision = 0,
      pinned = false,
      deadlineMs = 0,
    }: Pick<ScanOptions, 'revision' | 'pinned' | 'deadlineMs'> = {},
  ): number {
    const flags = pinned ? OpFlag.pinned : 0;
    return this.#message(
      OpKind.maintenance,
      flags,
      range,
      keyspace,
      start,
      end,
      request,
      revision,
      deadlineMs,
    );
  }

  /** @param versions made by `encodeExportedVersions` */
  exportRows(
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
    versions: Uint8Array,
    { revision = 0, deadlineMs = 0 }: Pick<ScanOptions, 'revision' | 'deadlineMs'> = {},
  ): number {
    return this.#message(OpKind.exportRows, 0, range, keyspace, start, end, versions, revision, deadlineMs);
  }

  /** @param start idempotency key to go on from; empty: from the first */
  exportRecords(
    range: RangeId,
    start: Uint8Array,
    versions: Uint8Array,
    { revision = 0, deadlineMs = 0 }: Pick<ScanOptions, 'revision' | 'deadlineMs'> = {},
  ): number {
    const keyspace = 0 as KeyspaceId;
    return this.#message(
      OpKind.exportRecords,
      0,
      range,
      keyspace,
      start,
      EMPTY_BYTES,
      versions,
      revision,
      deadlineMs,
    );
  }

  /** Sets or lifts a write fence in the range of `start`. @param request made by `encodeRestoreRequest` */
  fence(
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    request: Uint8Array,
    deadlineMs = 0,
  ): number {
    return this.#message(OpKind.fence, 0, range, keyspace, start, EMPTY_BYTES, request, 0, deadlineMs);
  }

  /** @param request made by `encodeRestoreRequest` */
  restoreStep(range: RangeId, request: Uint8Array, deadlineMs = 0): number {
    const keyspace = 0 as KeyspaceId;
    const kind = OpKind.restoreStep;
    return this.#message(kind, 0, range, keyspace, EMPTY_BYTES, EMPTY_BYTES, request, 0, deadlineMs);
  }

  /** @param key the first key of the new range; empty: of the keyspace */
  changeBound(
    kind: typeof OpKind.splitRange | typeof OpKind.mergeRange,
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    deadlineMs = 0,
  ): number {
    return this.#message(kind, 0, range, keyspace, key, EMPTY_BYTES, EMPTY_BYTES, 0, deadlineMs);
  }

  #message(
    kind: OpKind,
    flags: number,
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
    value: Uint8Array,
    revision: number,
    deadlineMs: number,
  ): number {
    assert(start.length <= KEY_BYTES_MAX && end.length <= KEY_BYTES_MAX, 'key longer than KEY_BYTES_MAX');
    const at = this.#op(kind, flags, range, keyspace, start, revision, deadlineMs);
    const { view } = this.#ops;
    view.setUint16(at + OP.endKeyLength, end.length, true);
    view.setUint32(at + OP.valueLength, value.length, true);
    if (end.length > 0) this.#blob.append(end);
    this.#blob.append(value);
    return this.#count++;
  }

  /**
   * The outcome of the write with this idempotency key, if this range has a record of it.
   * @param generation of the range according to the sender. If the range has another one, it refuses, because its keys can
   * be others. 0: any
   */
  lookup(range: RangeId, idempotencyKey: Uint8Array, deadlineMs = 0, generation = 0): number {
    assert(idempotencyKey.length > 0 && idempotencyKey.length <= KEY_BYTES_MAX, 'a lookup names a write');
    const at = this.#op(OpKind.lookup, 0, range, 0 as KeyspaceId, idempotencyKey, 0, deadlineMs);
    this.#ops.view.setUint32(at + OP.limit, generation % 2 ** 32, true);
    return this.#count++;
  }

  /**
   * Rows of `range` from `start` (included; empty = from the first key) to `end` (excluded; empty = to the last).
   */
  scan(
    range: RangeId,
    keyspace: KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
    options: ScanOptions = NO_SCAN_OPTIONS,
  ): number {
    assert(start.length <= KEY_BYTES_MAX && end.length <= KEY_BYTES_MAX, 'key longer than KEY_BYTES_MAX');
    const flags =
      (options.reverse === true ? OpFlag.reverse : 0) |
      (options.keysOnly === true ? OpFlag.keysOnly : 0) |
      (options.countOnly === true ? OpFlag.countOnly : 0) |
      (options.pinned === true ? OpFlag.pinned : 0);
    const at = this.#op(
      OpKind.scan,
      flags,
      range,
      keyspace,
      start,
      options.revision ?? 0,
      options.deadlineMs ?? 0,
    );
    const { view } = this.#ops;
    view.setUint32(at + OP.limit, options.limit ?? 0, true);
    view.setUint32(at + OP.limitBytes, options.limitBytes ?? 0, true);
    view.setUint16(at + OP.endKeyLength, end.length, true);
    if (options.level !== undefined) view.setUint8(at + OP.level, options.level);
    this.#blob.append(end);
    if (options.segment !== undefined) {
      const value = new DataView(new ArrayBuffer(SCAN_SEGMENT_BYTES));
      value.setUint32(0, options.segment.index, true);
      value.setUint32(4, options.segment.total, true);
      view.setUint32(at + OP.valueLength, SCAN_SEGMENT_BYTES, true);
      this.#blob.append(new Uint8Array(value.buffer));
    }
    return this.#count++;
  }

  /**
   * A frame with the batch. The builder is empty afterwards.
   * @param version the protocol version of the connection.
   */
  toFrame(
    kernels: Kernels,
    requestId: number,
    version: number,
    head: DataRequestHead,
    trace?: Uint8Array,
  ): Uint8Array {
    this.#head = head;
    const frame = encodeFrame(kernels, { type: FrameType.dataRequest, requestId, version, trace }, this);
    this.reset();
    return frame;
  }

  /** Removes all operations. */
  reset(): void {
    this.#ops.reset();
    this.#blob.reset();
    this.#count = 0;
    this.#head = undefined;
  }

  /** Used by {@link toFrame}, which sets the head. */
  writeTo(target: Uint8Array, view: DataView, offset: number): void {
    const head = this.#head;
    assert(head !== undefined && this.#count > 0, 'a batch has a head and at least one op');
    TEMPLATE.write(target, offset);
    view.setUint32(offset + TEMPLATE.position(SLOT.deadlineMs), head.deadlineMs, true);
    view.setUint8(offset + TEMPLATE.position(SLOT.consistency), head.consistency);
    view.setUint32(offset + TEMPLATE.position(SLOT.maxStalenessMs), head.maxStalenessMs, true);
    putU53(view, offset + TEMPLATE.position(SLOT.minRevision), head.minRevision);
    view.setUint32(offset + TEMPLATE.position(SLOT.tenant), head.tenant ?? 0, true);
    const opsField = TEMPLATE.position(SLOT.ops);
    const blobField = TEMPLATE.position(SLOT.blob);
    const end = writeVector(target, view, offset, opsField, OPS_AT, this.#count, this.#ops);
    writeVector(target, view, offset, blobField, vectorStart(end, 4), this.#blob.length, this.#blob);
  }

  #read(
    kind: OpKind,
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    revision: number,
    deadlineMs: number,
    level = 0,
    flags = 0,
  ): number {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, 'key of 1 to KEY_BYTES_MAX bytes');
    const at = this.#op(kind, flags, range, keyspace, key, revision, deadlineMs);
    if (level !== 0) this.#ops.view.setUint8(at + OP.level, level);
    return this.#count++;
  }

  /** Any write of one key. @param value its format depends on the kind, see {@link OpKind} */
  write(
    kind: OpKind,
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    value: Uint8Array,
    options: WriteOptions = NO_WRITE_OPTIONS,
  ): number {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, 'key of 1 to KEY_BYTES_MAX bytes');
    assert(
      value.length <= valueBytesLimit(kind),
      'value above VALUE_BYTES_MAX, or above the limit of its operation',
    );
    const { ttlMs = 0, contentType = EMPTY_BYTES, idempotencyKey = EMPTY_BYTES } = options;
    const { expiresAtMs = 0 } = options;
    // Both take the place of the end key.
    const context = (isTransaction(kind) ? options.fingerprint : options.context) ?? EMPTY_BYTES;
    assert(context.length <= KEY_BYTES_MAX, 'context longer than KEY_BYTES_MAX');
    assert(contentType.length <= CONTENT_TYPE_BYTES_MAX, 'content type longer than CONTENT_TYPE_BYTES_MAX');
    assert(idempotencyKey.length <= IDEMPOTENCY_KEY_BYTES_MAX, 'idempotency key too long');
    const flags =
      (options.returnExisted === true ? OpFlag.returnExisted : 0) |
      (options.briefRecord === true ? OpFlag.briefRecord : 0) |
      (options.exceedsLimits === true ? OpFlag.exceedsLimits : 0) |
      (options.isCompleteRestore === true ? OpFlag.isCompleteRestore : 0) |
      (options.isStatement === true ? OpFlag.isStatement : 0) |
      (options.ttlByDefault === true ? OpFlag.ttlByDefault : 0) |
      (expiresAtMs === 0 ? 0 : OpFlag.expiresAt);
    const at = this.#op(kind, flags, range, keyspace, key, options.revision ?? 0, options.deadlineMs ?? 0);
    const { view } = this.#ops;
    if (expiresAtMs !== 0 || ttlMs !== 0) putU53(view, at + OP.ttlMs, expiresAtMs || ttlMs);
    view.setUint32(at + OP.valueLength, value.length, true);
    view.setUint8(at + OP.condition, options.condition ?? Condition.none);
    view.setUint8(at + OP.contentTypeLength, contentType.length);
    view.setUint8(at + OP.idempotencyLength, idempotencyKey.length);
    this.#leaderless(at, options);
    const blob = this.#blob;
    if (context.length > 0) {
      view.setUint16(at + OP.endKeyLength, context.length, true);
      blob.append(context);
    }
    if (contentType.length > 0) blob.append(contentType);
    if (value.length > 0) blob.append(value);
    if (idempotencyKey.length > 0) blob.append(idempotencyKey);
    return this.#count++;
  }

  /** Sets the fields that only writes to leaderless keyspaces have. */
  #leaderless(at: number, { level = 0, beforeRevision = 0, afterRevision = 0 }: DeleteRangeOptions): void {
    const { view } = this.#ops;
    view.setUint8(at + OP.level, level);
    if (beforeRevision === 0) return;
    const before = Math.max(1, Math.floor(beforeRevision / WRITE_WINDOW_STEP));
    view.setUint32(at + OP.limitBytes, before, true);
    if (afterRevision === 0) return;
    const steps = Math.max(0, before - Math.ceil(afterRevision / WRITE_WINDOW_STEP));
    view.setUint16(at + OP.retryWindow, Math.min(steps + 1, 0xffff), true);
  }

  /** Appends the struct of an operation and its key. Writes every byte of the struct and returns its position. */
  #op(
    kind: OpKind,
    flags: number,
    range: RangeId,
    keyspace: KeyspaceId,
    key: Uint8Array,
    revision: number,
    deadlineMs: number,
  ): number {
    assert(this.#count < BATCH_OPS_MAX, 'batch of more than BATCH_OPS_MAX ops');
    assert(deadlineMs >= 0 && deadlineMs <= DEADLINE_MS_MAX, 'deadline above DEADLINE_MS_MAX');
    const at = this.#ops.reserve(OP.bytes);
    const { view } = this.#ops;
    if (revision === 0) view.setFloat64(at + OP.revision, 0);
    else putU53(view, at + OP.revision, revision);
    view.setFloat64(at + OP.ttlMs, 0);
    view.setUint32(at + OP.rangeId, range, true);
    view.setUint32(at + OP.keyspaceId, keyspace, true);
    view.setUint32(at + OP.blobOffset, this.#blob.length, true);
    view.setFloat64(at + OP.valueLength, 0); // and limit
    view.setUint32(at + OP.limitBytes, 0, true);
    view.setUint32(at + OP.deadlineMs, deadlineMs, true);
    view.setUint32(at + OP.keyLength, key.length, true); // and endKeyLength
    view.setUint32(at + OP.kind, kind | (flags << 8), true); // and flags, condition, contentTypeLength
    view.setUint32(at + OP.idempotencyLength, 0, true); // and level, and retryWindow
    this.#blob.append(key);
    return at;
  }
}
