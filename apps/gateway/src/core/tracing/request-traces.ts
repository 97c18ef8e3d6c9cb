import { AsyncLocalStorage } from 'node:async_hooks';
import { isPublicRoute } from '@holdfast/access';
import type { OperationTrace } from '@holdfast/client';
import { type AnsweredRequest, isOpenEnded } from '@holdfast/http';
import {
  encodeContext,
  type Logger,
  parseTraceparent,
  type Sampler,
  type SpanExport,
} from '@holdfast/telemetry';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { type EndedRequest, requestSpans } from './request-spans.ts';
import { RequestTrace } from './request-trace.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** Undefined without a collector for traces. */
    trace: RequestTrace | undefined;
  }
}

/** Most traces of slow and failed requests per second: when all requests are slow, a part shows the cause. */
const LATE_TRACES_PER_SECOND = 50;

export interface RequestTracesOptions {
  /** Undefined: slow requests are only logged. */
  readonly spans: Pick<SpanExport, 'add'> | undefined;
  readonly sampler: Pick<Sampler, 'samples'>;
  /** Requests that take longer are always traced and logged, in milliseconds; 0 = none. */
  readonly slowMs: number;
  readonly log: Logger;
}

/**
 * Traces requests. A sampled request is known before it begins. Any other is remembered by its frames, and when it ends
 * late or fails, its spans are built from them. The nodes remember their part, too, and are asked for it then.
 */
export class RequestTraces {
  readonly #options: RequestTracesOptions;
  readonly #current = new AsyncLocalStorage<RequestTrace>();
  #second = 0;
  #lateInSecond = 0;

  constructor(options: RequestTracesOptions) {
    this.#options = options;
  }

  /** For the client library: the request on whose behalf it is called. */
  readonly current = (): OperationTrace | undefined => this.#current.getStore();

  /**
   * Must be called before any route is added.
   *
   * @param explicit the pattern of the routes that pass their trace to the operation, which costs less than an asynchronous context
   */
  follow(fastify: FastifyInstance, explicit: string): void {
    fastify.decorateRequest('trace', undefined);
    if (this.#options.spans === undefined) return;
    fastify.addHook('onRoute', (route) => {
      if (isPublicRoute(route)) return;
      const { onRequest = [], preHandler = [] } = route;
      route.onRequest = [this.#begin, ...(Array.isArray(onRequest) ? onRequest : [onRequest])];
      if (route.url === explicit) return;
      route.preHandler = [this.#enter, ...(Array.isArray(preHandler) ? preHandler : [preHandler])];
    });
  }

  /** The trace of a request, from its header fields; undefined without a collector. */
  startTrace({ traceparent }: FastifyRequest['headers']): RequestTrace | undefined {
    if (this.#options.spans === undefined) return undefined;
    const parent = typeof traceparent === 'string' ? parseTraceparent(traceparent) : undefined;
    return new RequestTrace(parent, this.#options.sampler.samples(parent));
  }

  /** Works on behalf of a request. */
  run<T>(trace: RequestTrace | undefined, work: () => T): T {
    return trace === undefined ? work() : this.#current.run(trace, work);
  }

  /** Call this for each response. */
  ended(answered: AnsweredRequest, elapsedMs: number, trace: RequestTrace | undefined): void {
    const { slowMs, log } = this.#options;
    const { id, method, route, status, problem } = answered;
    const isSampled = trace?.isSampled === true;
    const isLate = slowMs > 0 && elapsedMs >= slowMs;
    const isDebugging = log.isLevelEnabled('debug');
    if (!isSampled && !isLate && !isDebugging && status < 500) return;
    const isSlow = isLate && !isOpenEnded(route);
    const endMs = performance.now();
    const ended: EndedRequest = {
      id,
      method,
      route,
      status,
      code: problem?.code,
      startMs: endMs - elapsedMs,
      endMs,
      reason: status >= 500 ? 'failed' : isSlow ? 'slow' : 'sampled',
    };
    const isKept = isSampled || (ended.reason !== 'sampled' && this.#takesLate(endMs));
    if (isKept && isSlow) log.info(toLogLine(ended, trace), 'slow request');
    else if (isDebugging) log.debug(toLogLine(ended, isKept ? trace : undefined), 'request');
    if (isKept && trace !== undefined) this.#keep(ended, trace);
  }

  readonly #begin = (request: FastifyRequest, _reply: FastifyReply, done: () => void): void => {
    request.trace = this.startTrace(request.headers);
    done();
  };

  readonly #enter = (request: FastifyRequest, _reply: FastifyReply, done: () => void): void => {
    this.run(request.trace, done);
  };

  #takesLate(nowMs: number): boolean {
    const second = Math.floor(nowMs / 1000);
    if (second !== this.#second) this.#lateInSecond = 0;
    this.#second = second;
    return this.#lateInSecond++ < LATE_TRACES_PER_SECOND;
  }

  #keep(ended: EndedRequest, trace: RequestTrace): void {
    const spans = requestSpans(trace, ended);
    for (const span of spans) this.#options.spans?.add(span);
    // The first span is that of the request.
    for (const [i, frame] of trace.frames.entries()) frame.explain(encodeContext(spans[i + 1]));
  }
}

/** The fields of a log line. The route is a pattern, because paths have keys. */
function toLogLine(
  { id, method, route, status, startMs, endMs }: EndedRequest,
  trace: RequestTrace | undefined,
) {
  const ids = trace === undefined ? {} : { trace: trace.ids.traceId };
  return { request: id, ...ids, method, route, status, elapsedMs: Math.round(endMs - startMs) };
}
