import { setTimeout as sleep } from 'node:timers/promises';
import { type HrTime, SpanKind, SpanStatusCode, TraceFlags } from '@opentelemetry/api';
import { ExportResultCode } from '@opentelemetry/core';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import {
  detectResources,
  envDetector,
  type Resource,
  resourceFromAttributes,
} from '@opentelemetry/resources';
import { BatchSpanProcessor, type ReadableSpan, type SpanExporter } from '@opentelemetry/sdk-trace';
import type { Logger } from '../log/logger.ts';
import type { MetricSource, MetricsText } from '../metrics/metrics-text.ts';
import type { SpanRecord } from './span.ts';
import { type SpanCounts, TRACE_METRICS } from './span-metrics.ts';
import type { SpanIds } from './trace-context.ts';

/** Most spans that wait for the collector. Further ones are dropped. */
const QUEUE_SPANS_MAX = 4096;
const BATCH_SPANS_MAX = 512;
/** Delay before spans are sent, in milliseconds; `OTEL_BSP_SCHEDULE_DELAY` changes it. */
const DELAY_MS = 5000;
/** Longest time for one request to the collector, in milliseconds; `OTEL_EXPORTER_OTLP_TIMEOUT` changes it. */
const REQUEST_MS_MAX = 5000;
/** Longest wait for the collector when the process stops, in milliseconds. */
const CLOSE_MS_MAX = 1000;

const KINDS = { server: SpanKind.SERVER, client: SpanKind.CLIENT, internal: SpanKind.INTERNAL } as const;

export interface SpanExportOptions {
  /** `holdfast-gateway`. `OTEL_SERVICE_NAME` and `OTEL_RESOURCE_ATTRIBUTES` override it. */
  readonly service: string;
  readonly version: string;
  /** Distinguishes processes of the same service. */
  readonly instance?: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly log: Logger;
}

/** Sends spans to an OpenTelemetry collector, as protobuf over HTTP. Never delays its caller. */
export class SpanExport implements MetricSource {
  readonly counts: SpanCounts = { exported: 0, failed: 0, dropped: 0 };
  readonly #processor: BatchSpanProcessor;
  readonly #resource: Resource;
  readonly #log: Logger;
  #queued = 0;
  #isFailing = false;
  /** Wall clock minus `performance.now()`. */
  #wallOffsetMs = performance.timeOrigin;

  constructor({ service, version, instance, environment, log }: SpanExportOptions) {
    this.#log = log;
    this.#resource = resourceFromAttributes({
      'service.name': service,
      'service.version': version,
      ...(instance === undefined ? {} : { 'service.instance.id': instance }),
    }).merge(detectResources({ detectors: [envDetector] }));
    const timeoutMillis = Number(environment['OTEL_EXPORTER_OTLP_TIMEOUT'] ?? REQUEST_MS_MAX);
    this.#processor = new BatchSpanProcessor({
      exporter: this.#counting(new OTLPTraceExporter({ timeoutMillis })),
      maxQueueSize: QUEUE_SPANS_MAX,
      maxExportBatchSize: BATCH_SPANS_MAX,
      scheduledDelayMillis: Number(environment['OTEL_BSP_SCHEDULE_DELAY'] ?? DELAY_MS),
    });
  }

  add(span: SpanRecord): void {
    if (this.#queued >= QUEUE_SPANS_MAX) {
      this.counts.dropped++;
      return;
    }
    this.#queued++;
    this.#processor.onEnd(this.#readable(span));
  }

  addTo(metrics: MetricsText): void {
    metrics.add(TRACE_METRICS, this.counts);
  }

  /** Sends what waits, but does not wait long for a collector that does not respond. */
  async close(): Promise<void> {
    const sent = this.#processor.shutdown().catch(() => undefined);
    await Promise.race([sent, sleep(CLOSE_MS_MAX, undefined, { ref: false })]);
  }

  /** Counts the results of `exporter`. Its failures never reach the processor, which would treat them as uncaught. */
  #counting(exporter: OTLPTraceExporter): SpanExporter {
    return {
      export: (spans, done) => {
        this.#queued -= spans.length;
        exporter.export(spans, ({ code, error }) => {
          if (code === ExportResultCode.SUCCESS) this.counts.exported += spans.length;
          else this.counts.failed += spans.length;
          this.#tell(error);
          done({ code: ExportResultCode.SUCCESS });
        });
      },
      shutdown: () => exporter.shutdown(),
    };
  }

  /** One line when the collector does not respond, and one when it does again. */
  #tell(error: Error | undefined): void {
    if (error !== undefined && !this.#isFailing) {
      this.#log.warn({ reason: error.message }, 'traces cannot be sent to the collector');
    } else if (error === undefined && this.#isFailing)
      this.#log.info('traces are sent to the collector again');
    this.#isFailing = error !== undefined;
  }

  #readable(span: SpanRecord): ReadableSpan {
    const { name, kind, startMs, endMs, attributes, links = [], isFailed = false, parentSpanId } = span;
    const context = toSpanContext(span);
    const offsetMs = this.#offsetMs();
    return {
      name,
      kind: KINDS[kind],
      spanContext: () => context,
      ...(parentSpanId === undefined
        ? {}
        : { parentSpanContext: toSpanContext({ traceId: span.traceId, spanId: parentSpanId }) }),
      startTime: hrTime(offsetMs + startMs),
      endTime: hrTime(offsetMs + endMs),
      duration: hrTime(endMs - startMs),
      status: { code: isFailed ? SpanStatusCode.ERROR : SpanStatusCode.UNSET },
      attributes,
      links: links.map((link) => ({ context: toSpanContext(link) })),
      events: [],
      ended: true,
      resource: this.#resource,
      instrumentationScope: { name: 'holdfast' },
      droppedAttributesCount: 0,
      droppedEventsCount: 0,
      droppedLinksCount: 0,
    };
  }

  /**
   * From the clock of the process, which has microseconds, to the wall clock, also after hours. Asked once per span: another
   * offset for its end could put it before its start.
   */
  #offsetMs(): number {
    const offsetMs = Date.now() - performance.now();
    if (Math.abs(offsetMs - this.#wallOffsetMs) > 2) this.#wallOffsetMs = offsetMs;
    return this.#wallOffsetMs;
  }
}

function toSpanContext({ traceId, spanId }: SpanIds) {
  return { traceId, spanId, traceFlags: TraceFlags.SAMPLED };
}

function hrTime(ms: number): HrTime {
  const seconds = Math.floor(ms / 1000);
  return [seconds, Math.round((ms - seconds * 1000) * 1e6)];
}
