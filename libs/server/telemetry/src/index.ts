export { FrameworkLog } from './log/framework-log.ts';
export { LineOutput } from './log/line-output.ts';
export { LogFile } from './log/log-file.ts';
export { createLogger, LOG_LEVELS, type Logger } from './log/logger.ts';
export { BoundedNames, OTHER_NAMES } from './metrics/bounded-names.ts';
export type { Metric, MetricDescription, Sample } from './metrics/metric.ts';
export { METRICS_CONTENT_TYPE, type MetricSource, MetricsText } from './metrics/metrics-text.ts';
export { toDurations, PROCESS_METRICS, scrape } from './metrics/process-metrics.ts';
export { openSpanExport } from './trace/open-span-export.ts';
export type { SpanExport } from './trace/span-export.ts';
export { type Sampler, createSampler } from './trace/sampler.ts';
export type { SpanRecord } from './trace/span.ts';
export { TRACE_METRICS } from './trace/span-metrics.ts';
export {
  decodeContext,
  encodeContext,
  newSpanId,
  newTraceId,
  type ParentContext,
  parseTraceparent,
  type SpanIds,
} from './trace/trace-context.ts';
