import type { SentFrame } from '@holdfast/client';
import { parseAddress } from '@holdfast/io-node';
import { newSpanId, type SpanIds, type SpanRecord } from '@holdfast/telemetry';
import type { RequestTrace } from './request-trace.ts';

/** A request with its response. Times are those of `performance.now()`. */
export interface EndedRequest {
  readonly id: string;
  readonly method: string;
  /** The pattern of the route, because paths have keys. */
  readonly route: string;
  readonly status: number;
  /** The code of its problem document. */
  readonly code: string | undefined;
  readonly startMs: number;
  readonly endMs: number;
  readonly reason: 'sampled' | 'slow' | 'failed';
}

/** The spans of a request in the gateway: the request, and below it each frame with its operations. */
export function requestSpans(trace: RequestTrace, request: EndedRequest): readonly SpanRecord[] {
  const { method, route, status, code, startMs, endMs } = request;
  const root: SpanRecord = {
    ...trace.ids,
    parentSpanId: trace.parent?.spanId,
    name: `${method} ${route}`,
    kind: 'server',
    startMs,
    endMs,
    attributes: {
      'http.request.method': method,
      'http.route': route,
      'http.response.status_code': status,
      'holdfast.request.id': request.id,
      'holdfast.trace.reason': request.reason,
      ...(code === undefined ? {} : { 'error.type': code }),
      ...(trace.retries.length === 0 ? {} : { 'holdfast.retries': [...trace.retries] }),
    },
    isFailed: status >= 500,
  };
  return [root, ...trace.frames.map((frame) => frameSpan(trace, frame, endMs))];
}

function frameSpan(trace: RequestTrace, frame: SentFrame, requestEndMs: number): SpanRecord & SpanIds {
  const { node, address, count, sentAtMs, answeredAtMs } = frame;
  const server = parseAddress(address);
  return {
    traceId: trace.ids.traceId,
    spanId: newSpanId(),
    parentSpanId: trace.ids.spanId,
    name: 'send frame',
    kind: 'client',
    startMs: sentAtMs,
    // A frame can have slower operations of other requests.
    endMs: answeredAtMs === 0 ? Math.max(sentAtMs, requestEndMs) : answeredAtMs,
    attributes: {
      ...(server && { 'server.address': server.host, 'server.port': server.port }),
      'holdfast.node': node,
      'holdfast.frame.operations': count,
    },
    links: trace.sharing(frame),
  };
}
