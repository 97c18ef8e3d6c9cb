import { assert, type Kernels, loadU32, storeU32 } from '@holdfast/io';
import { frameMemory } from './frame-memory.ts';
import { ProtocolError } from './holdfast-error.ts';
import { FRAME_BYTES_MAX } from './limits.ts';

/**
 * A frame: a fixed header, an optional trace context, a payload. All integers are little-endian.
 *
 * ```
 *  0        4        8      9      10       11       12         16         20          24
 *  +--------+--------+------+------+--------+--------+----------+----------+-----------+---------+---------
 *  | magic  | length | type | flags| header | proto- | request  | body     | header    | trace   | payload
 *  | "HFW1" | u32    | u8   | u8   | version| col    | id u32   | CRC u32  | CRC u32   | 0 or 25 |
 *  +--------+--------+------+------+--------+--------+----------+----------+-----------+---------+---------
 * ```
 *
 * `length` is that of the whole frame. The body CRC covers trace and payload. The header CRC covers bytes 0 to 19,
 * including the body CRC, so a damaged length is detected before the receiver waits for it. See docs/formats/frame.md.
 */
const FRAME_MAGIC = 0x31574648;
const FRAME_HEADER_VERSION = 1;
export const FRAME_HEADER_BYTES = 24;
/** W3C trace context: trace id 16, parent span id 8, trace flags 1. */
export const TRACE_CONTEXT_BYTES = 25;

/** Types of frames. Numbers are part of the protocol: never changed, never reused. */
export const FrameType = {
  hello: 1,
  helloAck: 2,
  ping: 3,
  pong: 4,
  goAway: 5,
  error: 6,
  dataRequest: 16,
  dataResponse: 17,
  rangeMapRequest: 18,
  rangeMap: 19,
  /** This type and the next three are reserved. */
  transactionRequest: 20,
  transactionResponse: 21,
  adminRequest: 25,
  adminResponse: 26,
  /** Starts a watch. Its request id identifies the watch in the following frames. */
  watchStart: 22,
  /** Changes or a progress mark for several watches; request id 0. */
  watchEvents: 23,
  /** Payload empty. */
  watchCancel: 24,
  watchCredit: 27,
  watchEnd: 28,
  /** Asks for a part of a trace. */
  explain: 29,
  raftBatch: 64,
  snapshotChunk: 65,
  snapshotAck: 66,
  /** Payload of the gossip core, opaque to `wire`. */
  gossip: 67,
  /** State of a node, sent to its peers at each change. */
  nodeState: 68,
  /** A node asks whether it is still a member of a range. */
  replicaStateRequest: 69,
  /** The leader of the range: it is not. */
  replicaDismissal: 70,
  /** Ranges that a node leads, for the leader of `meta`. */
  rangeReports: 71,
  /** Between the ranges of a transaction: see `transaction-message.ts`. */
  transactionMessage: 72,
  /** A node needs the id of a new range, from the leader of `meta`. Payload empty. */
  rangeIdRequest: 74,
  rangeId: 75,
  /** Does the sender still lead these ranges? */
  leaderRequest: 76,
  leaderAnswer: 77,
  /** Ranges of the sender have closed a revision. */
  closedRevision: 78,
  /** The load of a node, for the leader of `meta`. */
  loadReport: 79,
  /** The leader of `meta`: split a range, or transfer its leadership. */
  loadOrder: 80,
  /** Why a range was changed, for the leader of `meta`. */
  rangeDecision: 81,
  /** Between the replicas of a leaderless keyspace: see `leaderless-message.ts`. */
  leaderlessRequest: 90,
  leaderlessAnswer: 91,
} as const;
export type FrameType = (typeof FrameType)[keyof typeof FrameType];

const KNOWN_TYPES: readonly boolean[] = Array.from({ length: 256 }, (_, type) =>
  (Object.values(FrameType) as readonly number[]).includes(type),
);

export const FrameFlag = {
  /** A trace context precedes the payload. */
  trace: 1,
  /** Responses only: more frames with this request id follow. */
  more: 2,
} as const;
const FLAGS_KNOWN = FrameFlag.trace | FrameFlag.more;

/** The header fields of a frame that the sender chooses. */
export interface FrameHead {
  readonly type: FrameType;
  /** Unique among the running requests of a connection; 0 for a frame without a response. u32. */
  readonly requestId: number;
  /** Protocol version of the payload, as negotiated in the handshake. */
  readonly version: number;
  /** {@link FrameFlag.more}. */
  readonly more?: boolean;
  /** {@link TRACE_CONTEXT_BYTES} bytes. */
  readonly trace?: Uint8Array | undefined;
}

/** A received frame with valid checksums. Its payload has not been verified yet. */
export interface Frame {
  readonly type: FrameType;
  readonly requestId: number;
  readonly version: number;
  readonly more: boolean;
  readonly trace: Uint8Array | undefined;
  /**
   * An immutable view of the received bytes. It keeps a whole socket chunk in memory: copy what is kept longer than the
   * request.
   */
  readonly payload: Uint8Array;
}

/** A payload that is written directly into its frame. */
export interface PayloadSource {
  readonly byteLength: number;
  /** Writes exactly `byteLength` bytes at `offset`. The target is zero there. `view` covers all of `target`. */
  writeTo(target: Uint8Array, view: DataView, offset: number): void;
}

/**
 * A frame ready for `Connection.write`, in memory of its own ({@link frameMemory}). The caller ensures {@link
 * FRAME_BYTES_MAX}; builders have a `byteLength`.
 */
export function encodeFrame(
  kernels: Kernels,
  head: FrameHead,
  payload: PayloadSource | Uint8Array,
): Uint8Array {
  const { trace } = head;
  assert(trace === undefined || trace.length === TRACE_CONTEXT_BYTES, 'a trace context has 25 bytes');
  const payloadStart = FRAME_HEADER_BYTES + (trace === undefined ? 0 : TRACE_CONTEXT_BYTES);
  const length = payloadStart + payload.byteLength;
  assert(length <= FRAME_BYTES_MAX, 'frame larger than FRAME_BYTES_MAX');
  const { bytes, view, start } = frameMemory(length);
  const end = start + length;
  if (trace !== undefined) bytes.set(trace, start + FRAME_HEADER_BYTES);
  if (payload instanceof Uint8Array) bytes.set(payload, start + payloadStart);
  else payload.writeTo(bytes, view, start + payloadStart);
  storeU32(bytes, start, FRAME_MAGIC);
  storeU32(bytes, start + 4, length);
  bytes[start + 8] = head.type;
  bytes[start + 9] = (trace === undefined ? 0 : FrameFlag.trace) | (head.more === true ? FrameFlag.more : 0);
  bytes[start + 10] = FRAME_HEADER_VERSION;
  bytes[start + 11] = head.version;
  storeU32(bytes, start + 12, head.requestId);
  storeU32(bytes, start + 16, kernels.crc32(bytes, start + FRAME_HEADER_BYTES, end, 0));
  storeU32(bytes, start + 20, kernels.crc32(bytes, start, start + 20, 0));
  return bytes.subarray(start, end);
}

/** @throws ProtocolError `magic` when the 4 bytes at `offset` do not begin a frame. */
export function checkFrameMagic(bytes: Uint8Array, offset: number): void {
  if (loadU32(bytes, offset) !== FRAME_MAGIC) throw new ProtocolError('magic', 'not a Holdfast frame');
}

/**
 * The length of the frame with a complete header of {@link FRAME_HEADER_BYTES} at `offset`.
 * @param version the protocol version of the connection; 0 accepts any.
 * @throws ProtocolError for every invalid header.
 */
export function checkFrameHeader(
  kernels: Kernels,
  bytes: Uint8Array,
  offset: number,
  frameBytesMax: number,
  version: number,
): number {
  checkFrameMagic(bytes, offset);
  if (bytes[offset + 10] !== FRAME_HEADER_VERSION) {
    throw new ProtocolError('header-version', `header version ${bytes[offset + 10]}`);
  }
  if (loadU32(bytes, offset + 20) !== kernels.crc32(bytes, offset, offset + 20, 0)) {
    throw new ProtocolError('header-checksum', 'the header is damaged');
  }
  const length = loadU32(bytes, offset + 4);
  const flags = bytes[offset + 9];
  if ((flags & ~FLAGS_KNOWN) !== 0) throw new ProtocolError('flags', `flags ${flags}`);
  const lengthMin = FRAME_HEADER_BYTES + ((flags & FrameFlag.trace) === 0 ? 0 : TRACE_CONTEXT_BYTES);
  if (length < lengthMin || length > frameBytesMax)
    throw new ProtocolError('length', `frame of ${length} bytes`);
  const type = bytes[offset + 8];
  if (!KNOWN_TYPES[type]) throw new ProtocolError('type', `frame type ${type}`);
  if (version !== 0 && bytes[offset + 11] !== version) {
    throw new ProtocolError('version', `version ${bytes[offset + 11]} on a connection of version ${version}`);
  }
  return length;
}

/**
 * The frame of `length` bytes at `offset`, after {@link checkFrameHeader} has accepted its header.
 * @throws ProtocolError `checksum`.
 */
export function openFrame(kernels: Kernels, bytes: Uint8Array, offset: number, length: number): Frame {
  const bodyStart = offset + FRAME_HEADER_BYTES;
  const end = offset + length;
  if (loadU32(bytes, offset + 16) !== kernels.crc32(bytes, bodyStart, end, 0)) {
    throw new ProtocolError('checksum', 'the body is damaged');
  }
  const flags = bytes[offset + 9];
  const traced = (flags & FrameFlag.trace) !== 0;
  return {
    type: bytes[offset + 8] as FrameType,
    requestId: loadU32(bytes, offset + 12),
    version: bytes[offset + 11],
    more: (flags & FrameFlag.more) !== 0,
    trace: traced ? bytes.subarray(bodyStart, bodyStart + TRACE_CONTEXT_BYTES) : undefined,
    payload: bytes.subarray(bodyStart + (traced ? TRACE_CONTEXT_BYTES : 0), end),
  };
}
