import type { LatencyBucket } from '@holdfast/io';

/** Durations in buckets, from short to long. */
export interface Durations {
  readonly sumMs: number;
  readonly buckets: readonly LatencyBucket[];
}

type LabelValue = string | number;
/** A value, then the values of the labels in their order. */
export type Sample = readonly [value: number, ...labels: readonly LabelValue[]];
type DurationsSample = readonly [durations: Durations, ...labels: readonly LabelValue[]];

interface MetricText {
  /**
   * As Prometheus and OpenTelemetry agree: the base unit at the end (`_seconds`, `_bytes`, `_ratio`), then `_total` for
   * counters.
   */
  readonly name: string;
  readonly help: string;
  /** Each has a bounded number of values. Default: none. */
  readonly labels?: readonly string[];
}

/**
 * A metric and how its samples are read, so that the page of the documentation and the scraped page have the same
 * source. Undefined and an empty list are no samples, which `absent()` detects.
 */
export type Metric<Source> = MetricText &
  (
    | {
        readonly kind: 'counter' | 'gauge';
        readonly read: (source: Source) => number | undefined | Iterable<Sample>;
      }
    | {
        /** Durations in seconds. */
        readonly kind: 'histogram';
        readonly read: (source: Source) => Durations | Iterable<DurationsSample>;
      }
  );

/** The documentation of a metric. */
export type MetricDescription = MetricText & { readonly kind: Metric<never>['kind'] };
