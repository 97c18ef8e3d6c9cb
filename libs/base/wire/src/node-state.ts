import type { Kernels } from '@holdfast/io';
import { encodeFrame, FrameType } from './frame.ts';
import { ProtocolError } from './holdfast-error.ts';

/** State of a node for the other nodes, besides that of Raft. */
export interface NodeState {
  /** Its disk is nearly full: it should not lead, and rejects writes that need space. */
  readonly isShortOfSpace: boolean;
}

const SHORT_OF_SPACE = 1;

/** One byte of flags. Later versions may append bytes. */
export function encodeNodeState(
  kernels: Kernels,
  version: number,
  { isShortOfSpace }: NodeState,
): Uint8Array {
  const payload = Uint8Array.of(isShortOfSpace ? SHORT_OF_SPACE : 0);
  return encodeFrame(kernels, { type: FrameType.nodeState, requestId: 0, version }, payload);
}

/** @throws ProtocolError when the payload is empty. */
export function readNodeState(payload: Uint8Array): NodeState {
  const [flags] = payload;
  if (flags === undefined) throw new ProtocolError('malformed', 'the state of a node without a byte');
  return { isShortOfSpace: (flags & SHORT_OF_SPACE) !== 0 };
}
