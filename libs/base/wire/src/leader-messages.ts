import { briefBytes, type Kernels, rangeId, type RangeId, toDataView } from '@holdfast/io';
import { encodeFrame, FrameType } from './frame.ts';
import { ProtocolError } from './holdfast-error.ts';

/**
 * A node asks another one whether it still leads ranges, see `BatchedReadIndex` of the store:
 * `u32 round | f64 clock | for each range: u32 range, f64 term`. Little-endian.
 */
export interface LeaderRequest {
  /** Identifies the answer. */
  readonly round: number;
  /** High-water mark of the sender's revisions. */
  readonly clock: number;
  readonly ranges: readonly LedRange[];
}

export interface LedRange {
  readonly range: RangeId;
  /** The term in which the sender leads it. */
  readonly term: number;
}

/** The ranges without a later term: `u32 round | f64 clock | for each range: u32 range`. */
export interface LeaderAnswer {
  readonly round: number;
  readonly clock: number;
  readonly ranges: readonly RangeId[];
}

/**
 * A leader tells a replica that no log entry after these indexes has a revision at or below `revision`, see `ClosedRevisions` of
 * the store: `u32 0 | f64 revision | for each range: u32 range, f64 index`.
 */
export interface ClosedRevision {
  readonly revision: number;
  readonly ranges: readonly ClosedRange[];
}

export interface ClosedRange {
  readonly range: RangeId;
  readonly index: number;
}

const HEAD_BYTES = 12;
const LED_RANGE_BYTES = 12;
const RANGE_BYTES = 4;

export function encodeLeaderRequest(
  kernels: Kernels,
  version: number,
  { round, clock, ranges }: LeaderRequest,
): Uint8Array {
  const payload = briefBytes(HEAD_BYTES + ranges.length * LED_RANGE_BYTES);
  const view = readHead(payload, round, clock);
  for (let i = 0; i < ranges.length; i++) {
    const { range, term } = ranges[i];
    const at = HEAD_BYTES + i * LED_RANGE_BYTES;
    view.setUint32(at, range, true);
    view.setFloat64(at + RANGE_BYTES, term, true);
  }
  return encodeFrame(kernels, { type: FrameType.leaderRequest, requestId: 0, version }, payload);
}

export function encodeLeaderAnswer(
  kernels: Kernels,
  version: number,
  { round, clock, ranges }: LeaderAnswer,
): Uint8Array {
  const payload = briefBytes(HEAD_BYTES + ranges.length * RANGE_BYTES);
  const view = readHead(payload, round, clock);
  for (let i = 0; i < ranges.length; i++) view.setUint32(HEAD_BYTES + i * RANGE_BYTES, ranges[i], true);
  return encodeFrame(kernels, { type: FrameType.leaderAnswer, requestId: 0, version }, payload);
}

export function encodeClosedRevision(
  kernels: Kernels,
  version: number,
  { revision, ranges }: ClosedRevision,
): Uint8Array {
  const payload = briefBytes(HEAD_BYTES + ranges.length * LED_RANGE_BYTES);
  const view = readHead(payload, 0, revision);
  for (const [i, { range, index }] of ranges.entries()) {
    const at = HEAD_BYTES + i * LED_RANGE_BYTES;
    view.setUint32(at, range, true);
    view.setFloat64(at + RANGE_BYTES, index, true);
  }
  return encodeFrame(kernels, { type: FrameType.closedRevision, requestId: 0, version }, payload);
}

/** @throws ProtocolError */
export function readClosedRevision(payload: Uint8Array): ClosedRevision {
  const { view, clock } = open(payload, LED_RANGE_BYTES);
  const ranges: ClosedRange[] = [];
  for (let at = HEAD_BYTES; at < payload.length; at += LED_RANGE_BYTES) {
    ranges.push({ range: rangeId(view.getUint32(at, true)), index: view.getFloat64(at + RANGE_BYTES, true) });
  }
  return { revision: clock, ranges };
}

/** @throws ProtocolError */
export function readLeaderRequest(payload: Uint8Array): LeaderRequest {
  const { view, round, clock } = open(payload, LED_RANGE_BYTES);
  const ranges: LedRange[] = [];
  for (let at = HEAD_BYTES; at < payload.length; at += LED_RANGE_BYTES) {
    ranges.push({ range: rangeId(view.getUint32(at, true)), term: view.getFloat64(at + RANGE_BYTES, true) });
  }
  return { round, clock, ranges };
}

/** @throws ProtocolError */
export function readLeaderAnswer(payload: Uint8Array): LeaderAnswer {
  const { view, round, clock } = open(payload, RANGE_BYTES);
  const ranges: RangeId[] = [];
  for (let at = HEAD_BYTES; at < payload.length; at += RANGE_BYTES)
    ranges.push(rangeId(view.getUint32(at, true)));
  return { round, clock, ranges };
}

function readHead(payload: Uint8Array, round: number, clock: number): DataView {
  const view = toDataView(payload);
  view.setUint32(0, round, true);
  view.setFloat64(4, clock, true);
  return view;
}

function open(
  payload: Uint8Array,
  itemBytes: number,
): { readonly view: DataView; readonly round: number; readonly clock: number } {
  const count = (payload.length - HEAD_BYTES) / itemBytes;
  const isWhole = Number.isInteger(count) && count >= 0;
  const view = toDataView(payload);
  const clock = isWhole ? view.getFloat64(4, true) : -1;
  if (!Number.isSafeInteger(clock) || clock < 0)
    throw new ProtocolError('malformed', 'a question about leaders');
  return { view, round: view.getUint32(0, true), clock };
}
