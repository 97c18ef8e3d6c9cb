import { type Kernels, loadU53, storeU53, toDataView } from '@holdfast/io';
import { encodeFrame, type Frame, FrameType } from './frame.ts';
import { ProtocolError } from './holdfast-error.ts';

/**
 * The pings of nodes request the time. The pong returns the send time of the ping, by a
 * monotonic clock of its sender, and the time of the other node.
 *
 * ```
 * ping   f64 asked
 * pong   f64 asked | u64 milliseconds since 1970 | u8 {@link ClockHealth}
 * ```
 */
const PING_BYTES = 8;
const PONG_BYTES = 17;

/** The state of a node's time. */
export const ClockHealth = {
  /** Not compared with a majority yet: the time of its wall clock. */
  alone: 0,
  /** It agrees with a majority. */
  agreed: 1,
  /** It is ahead of a majority. */
  ahead: 2,
} as const;
export type ClockHealth = (typeof ClockHealth)[keyof typeof ClockHealth];

export interface TimePong {
  /** Copied from the ping. */
  readonly requestedMs: number;
  readonly ms: number;
  readonly clockHealth: ClockHealth;
}

/** @param askedMs by any clock of the sender */
export function encodeTimePing(kernels: Kernels, version: number, requestedMs: number): Uint8Array {
  const payload = new Uint8Array(PING_BYTES);
  toDataView(payload).setFloat64(0, requestedMs, true);
  return encodeFrame(kernels, { type: FrameType.ping, requestId: 0, version }, payload);
}

/** Whether this ping requests the time. */
export function asksForTime({ payload }: Frame): boolean {
  return payload.length === PING_BYTES;
}

/** @param ping one for which {@link asksForTime} returns true */
export function encodeTimePong(
  kernels: Kernels,
  { requestId, version, payload: asked }: Frame,
  { ms, clockHealth }: Omit<TimePong, 'requestedMs'>,
): Uint8Array {
  const payload = new Uint8Array(PONG_BYTES);
  payload.set(asked);
  storeU53(payload, PING_BYTES, ms);
  payload[PONG_BYTES - 1] = clockHealth;
  return encodeFrame(kernels, { type: FrameType.pong, requestId, version }, payload);
}

/** @throws ProtocolError when it has no time. */
export function readTimePong(payload: Uint8Array): TimePong {
  if (payload.length !== PONG_BYTES) throw new ProtocolError('malformed', 'a pong without the time');
  const requestedMs = toDataView(payload).getFloat64(0, true);
  const ms = loadU53(payload, PING_BYTES);
  if (!Number.isFinite(requestedMs) || Number.isNaN(ms))
    throw new ProtocolError('malformed', 'time of a pong');
  const clockHealth = payload[PONG_BYTES - 1];
  if (!isStanding(clockHealth)) throw new ProtocolError('malformed', 'standing of a clock');
  return { requestedMs, ms, clockHealth };
}

function isStanding(byte: number): byte is ClockHealth {
  return byte <= ClockHealth.ahead;
}
