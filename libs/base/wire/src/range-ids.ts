import { EMPTY_BYTES, type Kernels, loadU32, type RangeId, rangeId, storeU32 } from '@holdfast/io';
import { encodeFrame, FrameType } from './frame.ts';
import { ProtocolError } from './holdfast-error.ts';

const BYTES = 4;

export function encodeRangeIdRequest(kernels: Kernels, version: number): Uint8Array {
  return encodeFrame(kernels, { type: FrameType.rangeIdRequest, requestId: 0, version }, EMPTY_BYTES);
}

/** An id that no range has had, for the node that receives it. */
export function encodeRangeIdAnswer(kernels: Kernels, version: number, range: RangeId): Uint8Array {
  const payload = new Uint8Array(BYTES);
  storeU32(payload, 0, range);
  return encodeFrame(kernels, { type: FrameType.rangeId, requestId: 0, version }, payload);
}

/** @throws ProtocolError */
export function readRangeIdAnswer(payload: Uint8Array): RangeId {
  if (payload.length < BYTES) throw new ProtocolError('malformed', 'an id of a range');
  return rangeId(loadU32(payload, 0));
}
