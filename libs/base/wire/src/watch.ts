import {
  assert,
  copyBytes,
  EMPTY_BYTES,
  type Kernels,
  type KeyspaceId,
  type NodeId,
  type RangeId,
} from '@holdfast/io';
import { Encoding } from 'flatbuffers';
import { buildTable, createDetail, openTable, toText, toU53 } from './control-codec.ts';
import { type ErrorCode, errorCode, errorNumber } from './errors.ts';
import { encodeFrame, FrameType } from './frame.ts';
import { WATCH_CREDIT, WATCH_END, WATCH_START } from './generated/layout.ts';
import { WatchCredit as WatchCreditTable } from './generated/watch-credit.ts';
import { WatchEnd as WatchEndTable } from './generated/watch-end.ts';
import { WatchStart as WatchStartTable } from './generated/watch-start.ts';
import { ProtocolError } from './holdfast-error.ts';
import { DETAIL_BYTES_MAX, KEY_BYTES_MAX } from './limits.ts';

/** Requests the changes of `[start, end)` within one range. The request id of its frame identifies the watch. */
export interface WatchStart {
  readonly range: RangeId;
  readonly keyspace: KeyspaceId;
  /** User keys. An empty `end` is the end of the keyspace. */
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** Send changes with a higher revision; 0: from now on. */
  readonly after: number;
  /** Bytes of changes that the node may send before {@link encodeWatchCredit} allows more. */
  readonly credit: number;
  /** Interval of progress marks when there are no changes, in milliseconds. */
  readonly progressMs: number;
  /** The tenant of the watch, for clients with several ones; 0: that of the connection. */
  readonly tenant: number;
}

/** The last frame of a watch. */
export interface WatchEnd {
  readonly reason: ErrorCode;
  readonly leaderHint: NodeId | 0;
  readonly retryAfterMs: number;
  /** No change at or below this revision is missing: where to continue. 0: where the watch began. */
  readonly progress: number;
  /** With `HF_COMPACTED`: the oldest revision at which a watch can begin. */
  readonly oldest: number;
  readonly detail: string;
}

/** The end of a watch of the largest key is one byte longer than that key. */
const BOUND_BYTES_MAX = KEY_BYTES_MAX + 1;

export function encodeWatchStart(
  kernels: Kernels,
  version: number,
  requestId: number,
  watch: WatchStart,
): Uint8Array {
  const { start, end } = watch;
  assert(start.length <= BOUND_BYTES_MAX && end.length <= BOUND_BYTES_MAX, 'a bound is a key');
  const payload = buildTable((builder) => {
    const startAt = builder.createByteVector(start);
    const endAt = builder.createByteVector(end);
    const { range, keyspace, credit, progressMs } = watch;
    return WatchStartTable.createWatchStart(
      builder,
      BigInt(watch.after),
      range,
      keyspace,
      credit,
      startAt,
      endAt,
      progressMs,
      watch.tenant,
    );
  });
  return encodeFrame(kernels, { type: FrameType.watchStart, requestId, version }, payload);
}

/** A copy. @throws ProtocolError */
export function readWatchStart(payload: Uint8Array): WatchStart {
  const table = WatchStartTable.getRootAsWatchStart(openTable(payload, WATCH_START));
  return {
    range: table.rangeId() as RangeId,
    keyspace: table.keyspaceId() as KeyspaceId,
    start: readBound(table.startArray()),
    end: readBound(table.endArray()),
    after: toU53(table.after(), 'after'),
    credit: table.credit(),
    progressMs: table.progressMs(),
    tenant: table.tenant(),
  };
}

function readBound(bytes: Uint8Array | null): Uint8Array {
  const bound = copyBytes(bytes ?? EMPTY_BYTES);
  if (bound.length > BOUND_BYTES_MAX) throw new ProtocolError('limit', `bound of ${bound.length} bytes`);
  return bound;
}

/** Allows `bytes` more bytes of changes. */
export function encodeWatchCredit(
  kernels: Kernels,
  version: number,
  requestId: number,
  bytes: number,
): Uint8Array {
  const payload = buildTable((builder) => WatchCreditTable.createWatchCredit(builder, bytes));
  return encodeFrame(kernels, { type: FrameType.watchCredit, requestId, version }, payload);
}

/** @throws ProtocolError */
export function readWatchCredit(payload: Uint8Array): number {
  return WatchCreditTable.getRootAsWatchCredit(openTable(payload, WATCH_CREDIT)).bytes();
}

/** Ends the watch, without a response. */
export function encodeWatchCancel(kernels: Kernels, version: number, requestId: number): Uint8Array {
  return encodeFrame(kernels, { type: FrameType.watchCancel, requestId, version }, EMPTY_BYTES);
}

export function encodeWatchEnd(
  kernels: Kernels,
  version: number,
  requestId: number,
  end: WatchEnd,
): Uint8Array {
  const payload = buildTable((builder) =>
    WatchEndTable.createWatchEnd(
      builder,
      errorNumber(end.reason),
      end.leaderHint,
      Math.ceil(end.retryAfterMs),
      BigInt(end.progress),
      BigInt(end.oldest),
      createDetail(builder, end.detail),
    ),
  );
  return encodeFrame(kernels, { type: FrameType.watchEnd, requestId, version }, payload);
}

/** @throws ProtocolError */
export function readWatchEnd(payload: Uint8Array): WatchEnd {
  const table = WatchEndTable.getRootAsWatchEnd(openTable(payload, WATCH_END));
  return {
    reason: errorCode(table.status()),
    leaderHint: table.leaderHint() as NodeId | 0,
    retryAfterMs: table.retryAfterMs(),
    progress: toU53(table.progress(), 'progress'),
    oldest: toU53(table.oldest(), 'oldest'),
    detail: toText(table.detail(Encoding.UTF8_BYTES), DETAIL_BYTES_MAX, 'detail'),
  };
}
