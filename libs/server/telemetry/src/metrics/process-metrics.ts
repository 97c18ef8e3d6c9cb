import { readdirSync } from 'node:fs';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { cpuUsage, memoryUsage, version } from 'node:process';
import { getHeapStatistics } from 'node:v8';
import { Latencies } from '@holdfast/io';
import type { Durations, Metric } from './metric.ts';
import { type MetricSource, MetricsText } from './metrics-text.ts';

/** Interval of the timer that measures the event loop, in milliseconds. */
const LOOP_TIMER_MS = 50;

const GC_KINDS: Readonly<Record<number, string>> = {
  [constants.NODE_PERFORMANCE_GC_MINOR]: 'minor',
  [constants.NODE_PERFORMANCE_GC_MAJOR]: 'major',
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL]: 'incremental',
  [constants.NODE_PERFORMANCE_GC_WEAKCB]: 'weak-callbacks',
};

/** Measures what the process cannot be asked for later. Costs nothing before the first scrape. */
class ProcessWatch {
  /** By how much a timer was late: the time that other work kept the event loop. */
  readonly loopDelays = new Latencies();
  readonly collections = new Map<string, Latencies>();

  constructor() {
    let dueMs = performance.now() + LOOP_TIMER_MS;
    setInterval(() => {
      const nowMs = performance.now();
      this.loopDelays.add(Math.max(0, nowMs - dueMs));
      dueMs = nowMs + LOOP_TIMER_MS;
    }, LOOP_TIMER_MS).unref();
    new PerformanceObserver((list) => {
      for (const entry of list.getEntries()) {
        const { duration, detail } = entry as typeof entry & { readonly detail: { readonly kind: number } };
        const kind = GC_KINDS[detail.kind] ?? 'other';
        let latencies = this.collections.get(kind);
        if (latencies === undefined) this.collections.set(kind, (latencies = new Latencies()));
        latencies.add(duration);
      }
    }).observe({ entryTypes: ['gc'] });
  }
}

/** Metrics of any process of Node.js. Names as in the official Prometheus clients, where they have the metric. */
export const PROCESS_METRICS: readonly Metric<ProcessWatch>[] = [
  {
    kind: 'gauge',
    name: 'process_start_time_seconds',
    help: 'When the process started, since 1970.',
    read: () => performance.timeOrigin / 1000,
  },
  {
    kind: 'counter',
    name: 'process_cpu_seconds_total',
    help: 'CPU time of all threads.',
    read() {
      const { user, system } = cpuUsage();
      return (user + system) / 1e6;
    },
  },
  {
    kind: 'gauge',
    name: 'process_resident_memory_bytes',
    help: 'Memory in RAM.',
    read: () => memoryUsage.rss(),
  },
  { kind: 'gauge', name: 'process_open_fds', help: 'Open files and sockets, on Linux.', read: openFiles },
  {
    kind: 'gauge',
    name: 'nodejs_version_info',
    help: 'Always 1.',
    labels: ['version'],
    read: () => [[1, version]],
  },
  {
    kind: 'gauge',
    name: 'nodejs_heap_size_used_bytes',
    help: 'JavaScript heap in use.',
    read: () => getHeapStatistics().used_heap_size,
  },
  {
    kind: 'gauge',
    name: 'nodejs_heap_size_limit_bytes',
    help: 'Size of the JavaScript heap at which the process ends.',
    read: () => getHeapStatistics().heap_size_limit,
  },
  {
    kind: 'gauge',
    name: 'nodejs_external_memory_bytes',
    help: 'Buffers outside of the JavaScript heap.',
    read: () => memoryUsage().external,
  },
  {
    kind: 'counter',
    name: 'nodejs_eventloop_active_seconds_total',
    help: 'Time in which the event loop had work. A rate near 1 is one busy processor.',
    read: () => performance.eventLoopUtilization().active / 1000,
  },
  {
    kind: 'histogram',
    name: 'nodejs_eventloop_delay_seconds',
    help: `By how much a timer of ${LOOP_TIMER_MS} ms was late, since the first scrape.`,
    read: ({ loopDelays }) => toDurations(loopDelays),
  },
  {
    kind: 'histogram',
    name: 'nodejs_gc_duration_seconds',
    help: 'Pauses for garbage collection, since the first scrape.',
    labels: ['kind'],
    read: ({ collections }) => Array.from(collections, ([kind, latencies]) => [toDurations(latencies), kind]),
  },
];

let watch: ProcessWatch | undefined;

/** The response to a scrape: the metrics of these sources, and those of the process. @param isTrusted the reader may see names */
export function scrape(sources: Iterable<MetricSource>, isTrusted: boolean): string {
  const metrics = new MetricsText({ hidesNames: !isTrusted });
  for (const source of sources) source.addTo(metrics);
  return metrics.add(PROCESS_METRICS, (watch ??= new ProcessWatch())).toString();
}

/** The state of a counter, for a metric. */
export function toDurations(latencies: Latencies): Durations {
  return { sumMs: latencies.sumMs, buckets: latencies.buckets() };
}

function openFiles(): number | undefined {
  try {
    return readdirSync('/proc/self/fd').length;
  } catch {
    return undefined;
  }
}
