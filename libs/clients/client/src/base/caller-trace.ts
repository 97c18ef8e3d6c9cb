import type { OperationTrace } from '@holdfast/transport';

const TRACEPARENT = /^[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$/;

/** Returns the current `traceparent` (W3C Trace Context) of the application; undefined: none. */
export type Traceparent = () => string | undefined;

/**
 * Makes the work of the nodes a part of the trace of the caller: they report their spans below the span that
 * `traceparent` names. Undefined when the caller does not sample it.
 */
export function callerTrace(traceparent: string | undefined): OperationTrace | undefined {
  const [, traceId, spanId, flags] = TRACEPARENT.exec(traceparent ?? '') ?? [];
  if (flags === undefined || (Number.parseInt(flags, 16) & 1) === 0) return undefined;
  const hex = `${traceId}${spanId}${flags}`;
  const context = Uint8Array.from({ length: hex.length / 2 }, (_, i) =>
    Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16),
  );
  return { sent: (frame) => frame.explain(context), retried: () => undefined };
}
