import { assert, EMPTY_BYTES, type Kernels, type NodeId, utf8 } from '@holdfast/io';
import { AnswerFlag, Consistency } from './data-ops.ts';
import { ERRORS, type ErrorCode, type Outcome, outcomeNumber } from './errors.ts';
import {
  encodeFrame,
  FRAME_HEADER_BYTES,
  FrameType,
  type PayloadSource,
  TRACE_CONTEXT_BYTES,
} from './frame.ts';
import { DATA_RESPONSE, DATA_RESPONSE_SLOT as SLOT, RESPONSE_OP as OP } from './generated/layout.ts';
import { GrowableBytes } from './growable-bytes.ts';
import type { UniqueValueConflict } from './holdfast-error.ts';
import { BATCH_OPS_MAX, CONTENT_TYPE_BYTES_MAX, DETAIL_BYTES_MAX, KEY_BYTES_MAX } from './limits.ts';
import type { ScanRowsBuilder } from './scan-rows.ts';
import { TableTemplate, vectorStart, writeVector } from './table-template.ts';
import { putU53 } from './u53.ts';
import { encodeConflict } from './unique-conflict.ts';

/** Options of an error. */
export interface RefusalOptions {
  /** Default: the table's. */
  readonly outcome?: Outcome;
  readonly leaderHint?: NodeId | 0;
  readonly retryAfterMs?: number;
  /** For a failed condition: the current revision, 0 when the key does not exist. */
  readonly revision?: number;
  /** For people; truncated to DETAIL_BYTES_MAX bytes. Never contains keys, values or tokens. */
  readonly detail?: string;
  /** {@link AnswerFlag}s. */
  readonly flags?: number;
  readonly conflict?: UniqueValueConflict;
}

export interface ScanAnswer {
  readonly served: Consistency;
  readonly stalenessMs: number;
  /** The revision of the snapshot; 0 = unknown. */
  readonly revision: number;
  /** {@link AnswerFlag}s; `more` needs a `resumeKey`. */
  readonly flags: number;
  /** Where to continue: the next `start` (reverse: the next `end`). Empty = the scan is complete. */
  readonly resumeKey: Uint8Array;
  /** It was a deletion. */
  readonly applied?: boolean;
}

/** Size of the expiry time after a value. */
const EXPIRY_BYTES = 8;
const NO_OPTIONS: RefusalOptions = {};
const TEMPLATE = new TableTemplate(DATA_RESPONSE);
/** Size of a frame of responses in bytes, unless a single one is larger. */
const ANSWER_FRAME_BYTES_TARGET = 512 * 1024;
const OPS_AT = vectorStart(TEMPLATE.bytes, 8);

/**
 * Responses to the operations of one request, in any order, each with the index of its operation. A slow range need not
 * delay the others: send the available responses with `more`, and the rest in later frames with the same request id.
 * Over all frames, every operation gets exactly one response. Reused after each frame, without an allocation per
 * response.
 *
 * A response is added completely or not at all: when a method throws, its data are discarded.
 */
export class DataResponseBuilder implements PayloadSource {
  readonly #ops = new GrowableBytes(64 * OP.bytes);
  readonly #blob = new GrowableBytes(16 * 1024);
  #count = 0;
  /** End of the blob of the complete responses. */
  #blobEnd = 0;
  #clock = 0;

  get count(): number {
    return this.#count;
  }

  /** Size of the payload, in bytes. */
  get byteLength(): number {
    return vectorStart(OPS_AT + 4 + this.#ops.length, 4) + 4 + this.#blob.length;
  }

  /**
   * Whether a response with `bytes` of value and other data should be added to this frame. If not, send the frame with
   * `more` first. One response always fits. Small ones are combined up to {@link ANSWER_FRAME_BYTES_TARGET}, so that
   * the other side can process the first ones early, and no buffer grows beyond the size that it keeps.
   */
  fits(bytes: number): boolean {
    const length = FRAME_HEADER_BYTES + TRACE_CONTEXT_BYTES + this.byteLength + OP.bytes + bytes;
    return length <= ANSWER_FRAME_BYTES_TARGET || this.#count === 0;
  }

  /**
   * A read that found the key.
   * @param stalenessMs upper bound of the response's age; 0 when `served` is strong.
   * @param expiresAtMs when the value expires, milliseconds since 1970; 0 = never.
   * @param context see `ResponseOp` in the schema
   * @param lease the id of the lease of the value, in place of `expiresAtMs`
   */
  value(
    index: number,
    revision: number,
    value: Uint8Array,
    contentType: Uint8Array = EMPTY_BYTES,
    served: Consistency = Consistency.strong,
    stalenessMs = 0,
    flags = 0,
    expiresAtMs = 0,
    context: Uint8Array = EMPTY_BYTES,
    lease?: number,
  ): void {
    assert(contentType.length <= CONTENT_TYPE_BYTES_MAX, 'content type longer than CONTENT_TYPE_BYTES_MAX');
    const at = this.#answer(index, 0, flags | AnswerFlag.found, revision, served, stalenessMs);
    const { view } = this.#ops;
    view.setUint32(at + OP.valueLength, value.length, true);
    view.setUint8(at + OP.contentTypeLength, contentType.length);
    if (contentType.length > 0) this.#blob.append(contentType);
    if (value.length > 0) this.#blob.append(value);
    if (expiresAtMs !== 0 || lease !== undefined) {
      const leased = lease === undefined ? 0 : AnswerFlag.leased;
      view.setUint32(at + OP.valueLength, value.length + EXPIRY_BYTES, true);
      view.setUint8(at + OP.flags, flags | AnswerFlag.found | AnswerFlag.expires | leased);
      const blobAt = this.#blob.reserve(EXPIRY_BYTES);
      putU53(this.#blob.view, blobAt, lease ?? expiresAtMs);
    }
    if (context.length > 0) this.#context(at, context);
    this.#finish();
  }

  /** A read that found no value, which is not an error. `revision`: that of the tombstone if known, otherwise 0. */
  absent(
    index: number,
    revision = 0,
    served: Consistency = Consistency.strong,
    stalenessMs = 0,
    flags = 0,
    context: Uint8Array = EMPTY_BYTES,
  ): void {
    const at = this.#answer(index, 0, flags & ~AnswerFlag.found, revision, served, stalenessMs);
    if (context.length > 0) this.#context(at, context);
    this.#finish();
  }

  /**
   * A write that is durable on a majority, or in a leaderless keyspace on as many replicas as `served` requires.
   * @param flags `found` when the key had a value before; `replayed` for a repeated response.
   * @param context see `ResponseOp` in the schema
   */
  written(
    index: number,
    revision: number,
    flags = 0,
    served: Consistency = Consistency.strong,
    context: Uint8Array = EMPTY_BYTES,
  ): void {
    const at = this.#answer(index, 0, flags, revision, served, 0);
    this.#ops.view.setUint8(at + OP.outcome, 1);
    if (context.length > 0) this.#context(at, context);
    this.#finish();
  }

  /** An increment: as {@link written}, with the new value in 8 bytes, two's complement, little-endian. */
  incremented(
    index: number,
    revision: number,
    result: number,
    flags = 0,
    served: Consistency = Consistency.strong,
  ): void {
    assert(Number.isSafeInteger(result), 'result is a safe integer');
    const at = this.#answer(index, 0, flags, revision, served, 0);
    this.#ops.view.setUint8(at + OP.outcome, 1);
    this.#ops.view.setUint32(at + OP.valueLength, 8, true);
    const blobAt = this.#blob.reserve(8);
    this.#blob.view.setBigInt64(blobAt, BigInt(result), true);
    this.#finish();
  }

  /** A number instead of rows: of a counting scan, or of deleted keys. */
  counted(index: number, count: number, answer: ScanAnswer): void {
    const { resumeKey } = answer;
    assert(resumeKey.length <= KEY_BYTES_MAX + 1, 'resume key longer than KEY_BYTES_MAX + 1');
    const at = this.#answer(index, 0, answer.flags, answer.revision, answer.served, answer.stalenessMs);
    const { view } = this.#ops;
    view.setUint32(at + OP.valueLength, 8, true);
    view.setUint16(at + OP.resumeKeyLength, resumeKey.length, true);
    view.setUint8(at + OP.outcome, answer.applied === true ? 1 : 0);
    const blobAt = this.#blob.reserve(8);
    putU53(this.#blob.view, blobAt, count);
    this.#blob.append(resumeKey);
    this.#finish();
  }

  /**
   * The result of a transaction, encoded by `encodeTransactionAnswer`. @param flags `succeeded` when its checks
   * succeeded
   */
  transacted(index: number, revision: number, answer: Uint8Array, flags: number): void {
    const at = this.#answer(index, 0, flags, revision, Consistency.strong, 0);
    this.#ops.view.setUint8(at + OP.outcome, 1);
    this.#ops.view.setUint32(at + OP.valueLength, answer.length, true);
    this.#blob.append(answer);
    this.#finish();
  }

  /** The rows of a scan, copied. */
  rows(index: number, rows: ScanRowsBuilder, answer: ScanAnswer): void {
    const { resumeKey } = answer;
    assert(resumeKey.length <= KEY_BYTES_MAX + 1, 'resume key longer than KEY_BYTES_MAX + 1');
    const at = this.#answer(index, 0, answer.flags, answer.revision, answer.served, answer.stalenessMs);
    const { view } = this.#ops;
    view.setUint32(at + OP.valueLength, rows.byteLength, true);
    view.setUint32(at + OP.rowCount, rows.count, true);
    view.setUint16(at + OP.resumeKeyLength, resumeKey.length, true);
    this.#blob.append(rows.bytes);
    this.#blob.append(resumeKey);
    this.#finish();
  }

  #context(at: number, context: Uint8Array): void {
    assert(context.length <= KEY_BYTES_MAX, 'context longer than KEY_BYTES_MAX');
    this.#ops.view.setUint16(at + OP.resumeKeyLength, context.length, true);
    this.#blob.append(context);
  }

  /** An operation that failed with a code of the table. */
  refused(index: number, code: ErrorCode, options: RefusalOptions = NO_OPTIONS): void {
    const info = ERRORS[code];
    const at = this.#answer(
      index,
      info.number,
      options.flags ?? 0,
      options.revision ?? 0,
      Consistency.strong,
      0,
    );
    const { view } = this.#ops;
    view.setUint8(at + OP.outcome, outcomeNumber(options.outcome ?? info.outcome));
    view.setUint32(at + OP.leaderHint, options.leaderHint ?? 0, true);
    view.setUint32(at + OP.retryAfterMs, Math.ceil(options.retryAfterMs ?? 0), true);
    if (options.conflict !== undefined) {
      const conflict = encodeConflict(options.conflict);
      view.setUint32(at + OP.valueLength, conflict.length, true);
      this.#blob.append(conflict);
    }
    if (options.detail !== undefined) {
      const detail = detailBytes(options.detail);
      view.setUint16(at + OP.detailLength, detail.length, true);
      this.#blob.append(detail);
    }
    this.#finish();
  }

  /** Sets `written_bytes` of the newest response. */
  setWrittenBytes(bytes: number): void {
    this.#ops.view.setUint32(
      (this.#count - 1) * OP.bytes + OP.writtenBytes,
      Math.min(bytes, 0xffff_ffff),
      true,
    );
  }

  /** Names the leader in the newest response: a follower has served that read. A refusal keeps its own hint. */
  hintLeader(leader: NodeId): void {
    const { view } = this.#ops;
    const at = (this.#count - 1) * OP.bytes;
    if (view.getUint16(at + OP.status, true) === 0) view.setUint32(at + OP.leaderHint, leader, true);
  }

  /**
   * A frame with the responses. The builder is empty afterwards.
   * @param clock high-water mark of the node's hybrid logical clock.
   * @param more responses to other operations of the request follow in later frames.
   */
  toFrame(
    kernels: Kernels,
    requestId: number,
    version: number,
    clock: number,
    more = false,
    trace?: Uint8Array,
  ): Uint8Array {
    this.#clock = clock;
    this.#dropUnfinished();
    const frame = encodeFrame(
      kernels,
      { type: FrameType.dataResponse, requestId, version, more, trace },
      this,
    );
    this.reset();
    return frame;
  }

  reset(): void {
    this.#ops.reset();
    this.#blob.reset();
    this.#count = 0;
    this.#blobEnd = 0;
  }

  /** Used by {@link toFrame}, which sets the clock. */
  writeTo(target: Uint8Array, view: DataView, offset: number): void {
    assert(this.#count > 0, 'a response answers at least one op');
    TEMPLATE.write(target, offset);
    putU53(view, offset + TEMPLATE.position(SLOT.clock), this.#clock);
    const opsField = TEMPLATE.position(SLOT.ops);
    const blobField = TEMPLATE.position(SLOT.blob);
    const end = writeVector(target, view, offset, opsField, OPS_AT, this.#count, this.#ops);
    writeVector(target, view, offset, blobField, vectorStart(end, 4), this.#blob.length, this.#blob);
  }

  /**
   * Appends the struct of a response. Writes every byte of it and returns its position. {@link #finish} ends the
   * response.
   */
  #answer(
    index: number,
    status: number,
    flags: number,
    revision: number,
    served: Consistency,
    stalenessMs: number,
  ): number {
    assert(index >= 0 && index < BATCH_OPS_MAX && this.#count < BATCH_OPS_MAX, 'index of an op of one batch');
    this.#dropUnfinished();
    const at = this.#ops.reserve(OP.bytes);
    const { view } = this.#ops;
    putU53(view, at + OP.revision, revision);
    view.setUint32(at + OP.blobOffset, this.#blob.length, true);
    view.setFloat64(at + OP.valueLength, 0); // and rowCount
    view.setUint32(at + OP.stalenessMs, Math.ceil(stalenessMs), true);
    view.setFloat64(at + OP.leaderHint, 0); // and retryAfterMs
    view.setUint32(at + OP.index, index | (status << 16), true);
    view.setUint32(at + OP.resumeKeyLength, 0, true); // and detailLength
    view.setUint32(at + OP.flags, flags | (served << 8), true); // and outcome, contentTypeLength
    view.setUint32(at + OP.writtenBytes, 0, true);
    return at;
  }

  #finish(): void {
    this.#count++;
    this.#blobEnd = this.#blob.length;
  }

  #dropUnfinished(): void {
    this.#ops.length = this.#count * OP.bytes;
    this.#blob.length = this.#blobEnd;
  }
}

/** At most DETAIL_BYTES_MAX bytes of UTF-8, truncated between characters. */
export function detailBytes(detail: string): Uint8Array {
  const bytes = utf8(detail);
  if (bytes.length <= DETAIL_BYTES_MAX) return bytes;
  let end = DETAIL_BYTES_MAX;
  while (end > 0 && (bytes[end] & 0xc0) === 0x80) end--;
  return bytes.subarray(0, end);
}
