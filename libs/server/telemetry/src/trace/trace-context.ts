import { randomFillSync } from 'node:crypto';

/** The identity of a span: 32 and 16 hexadecimal digits. */
export interface SpanIds {
  readonly traceId: string;
  readonly spanId: string;
}

/** The span of the caller. */
export interface ParentContext extends SpanIds {
  readonly isSampled: boolean;
}

const TRACEPARENT =
  /^(?!ff)([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const SAMPLED = 1;
const TRACE_ID_BYTES = 16;
const SPAN_ID_BYTES = 8;

/** Reads a `traceparent` (W3C Trace Context). Undefined for an invalid one: the standard requires to ignore it. */
export function parseTraceparent(header: string): ParentContext | undefined {
  const [, version, traceId = '', spanId = '', flags = '', rest] = TRACEPARENT.exec(header) ?? [];
  // Later versions may have more fields.
  if (version === undefined || (version === '00' && rest !== undefined)) return undefined;
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & SAMPLED) !== 0 };
}

export function newTraceId(): string {
  return randomHex(TRACE_ID_BYTES);
}

export function newSpanId(): string {
  return randomHex(SPAN_ID_BYTES);
}

/** Random bytes for many ids: asking the system for those of one id takes longer than the rest of its span. */
const pool = Buffer.allocUnsafeSlow(4096);
let poolUsed = pool.length;

function randomHex(bytes: number): string {
  if (poolUsed + bytes > pool.length) {
    randomFillSync(pool);
    poolUsed = 0;
  }
  return pool.toString('hex', poolUsed, (poolUsed += bytes));
}

/** A sampled context in the format of frames: trace id 16, span id 8, flags 1. */
export function encodeContext({ traceId, spanId }: SpanIds): Uint8Array {
  return Buffer.from(`${traceId}${spanId}01`, 'hex');
}

/** Copies a context out of a frame. */
export function decodeContext(context: Uint8Array): SpanIds {
  const hex = Buffer.from(context).toString('hex');
  return { traceId: hex.slice(0, 2 * TRACE_ID_BYTES), spanId: hex.slice(2 * TRACE_ID_BYTES, -2) };
}
