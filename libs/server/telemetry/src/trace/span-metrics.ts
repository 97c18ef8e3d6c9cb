import type { Metric } from '../metrics/metric.ts';

export interface SpanCounts {
  exported: number;
  failed: number;
  dropped: number;
}

export const TRACE_METRICS: readonly Metric<SpanCounts>[] = [
  {
    kind: 'counter',
    name: 'holdfast_trace_spans_total',
    help: 'Spans for the collector: exported, failed (rejected by it), or dropped (too many waited).',
    labels: ['result'],
    read: (counts) => Object.entries(counts).map(([result, count]) => [count, result]),
  },
];
