import { type Kernels, loadU32, loadU53, type RangeId, storeU32, storeU53 } from '@holdfast/io';
import { encodeFrame, type Frame, FrameType } from './frame.ts';
import { ProtocolError } from './holdfast-error.ts';

/**
 * Asks a node to report how it has spent the time of earlier work, as spans below the trace context in the header. There
 * is no response. Nodes remember recent work, so that requests carry nothing and the sender can decide afterwards.
 *
 * ```
 * from a client   u32 request id of an earlier frame of this connection
 * from a node     u64 range | u64 index of an entry
 * ```
 */
const CALL_BYTES = 4;
const ENTRY_BYTES = 16;

/** The place of an entry in the log of a range. */
export interface EntryPlace {
  readonly range: RangeId;
  readonly index: number;
}

/** @param context TRACE_CONTEXT_BYTES bytes: the parent of the spans */
export function encodeExplainCall(
  kernels: Kernels,
  version: number,
  context: Uint8Array,
  requestId: number,
): Uint8Array {
  const payload = new Uint8Array(CALL_BYTES);
  storeU32(payload, 0, requestId);
  return encodeFrame(kernels, { type: FrameType.explain, requestId: 0, version, trace: context }, payload);
}

/** @param context TRACE_CONTEXT_BYTES bytes: the parent of the spans */
export function encodeExplainEntry(
  kernels: Kernels,
  version: number,
  context: Uint8Array,
  { range, index }: EntryPlace,
): Uint8Array {
  const payload = new Uint8Array(ENTRY_BYTES);
  storeU53(payload, 0, range);
  storeU53(payload, 8, index);
  return encodeFrame(kernels, { type: FrameType.explain, requestId: 0, version, trace: context }, payload);
}

/** @throws ProtocolError */
export function readExplainCall({ trace, payload }: Frame): {
  readonly context: Uint8Array;
  readonly requestId: number;
} {
  if (trace === undefined || payload.length !== CALL_BYTES)
    throw new ProtocolError('malformed', 'a question about a request');
  return { context: trace, requestId: loadU32(payload, 0) };
}

/** @throws ProtocolError */
export function readExplainEntry({ trace, payload }: Frame): EntryPlace & { readonly context: Uint8Array } {
  if (trace === undefined || payload.length !== ENTRY_BYTES)
    throw new ProtocolError('malformed', 'a question about an entry');
  const [range, index] = [loadU53(payload, 0), loadU53(payload, 8)];
  if (Number.isNaN(range) || Number.isNaN(index)) throw new ProtocolError('malformed', 'place of an entry');
  return { context: trace, range: range as RangeId, index };
}
