import { OTHER_NAMES } from './bounded-names.ts';
import type { Durations, Metric, MetricDescription, Sample } from './metric.ts';

/** Upper bounds of the buckets in milliseconds: bounds of `Latencies`, one for each doubling from 250 us to 65 s. */
const BOUNDS_MS: readonly number[] = Array.from({ length: 19 }, (_, i) => 2 ** i / 4);

/** The labels whose values are names that users have chosen. */
const NAME_LABELS: ReadonlySet<string> = new Set(['tenant', 'keyspace', 'queue']);

/** Media type of the text that {@link MetricsText} writes. */
export const METRICS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** A part of a process with metrics of its own, which are read at each scrape. */
export interface MetricSource {
  addTo(metrics: MetricsText): void;
}

/** Writes metrics in the Prometheus text format, version 0.0.4. */
export class MetricsText {
  readonly #lines: string[] = [];
  readonly #hidesNames: boolean;

  /** @param options.hidesNames for an anonymous reader: all tenants, keyspaces and queues count as {@link OTHER_NAMES} */
  constructor({ hidesNames = false } = {}) {
    this.#hidesNames = hidesNames;
  }

  /** Adds each metric with the samples that `source` has now. */
  add<S>(metrics: readonly Metric<S>[], source: S): this {
    for (const metric of metrics) {
      const { kind, name, help, labels = [] } = metric;
      this.#lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${kind}`);
      if (metric.kind === 'histogram') {
        const found = metric.read(source);
        for (const [durations, ...values] of 'sumMs' in found ? [[found] as const] : found) {
          this.#histogram(name, durations, pairs(labels, values));
        }
      } else {
        const found = metric.read(source);
        const samples: Iterable<Sample> =
          found === undefined ? [] : typeof found === 'number' ? [[found]] : found;
        const isHidden = this.#hidesNames && labels.some((label) => NAME_LABELS.has(label));
        for (const [value, ...values] of isHidden ? withoutNames(metric, samples) : samples) {
          this.#lines.push(`${name}${braced(pairs(labels, values))} ${value}`);
        }
      }
    }
    return this;
  }

  #histogram(name: string, { sumMs, buckets }: Durations, labels: string): void {
    const others = labels === '' ? '' : `${labels},`;
    let passed = 0;
    let next = 0;
    for (const boundMs of [...BOUNDS_MS, Number.POSITIVE_INFINITY]) {
      while (next < buckets.length && buckets[next][0] <= boundMs) passed += buckets[next++][1];
      const le = boundMs === Number.POSITIVE_INFINITY ? '+Inf' : boundMs / 1000;
      this.#lines.push(`${name}_bucket{${others}le="${le}"} ${passed}`);
    }
    this.#lines.push(
      `${name}_sum${braced(labels)} ${sumMs / 1000}`,
      `${name}_count${braced(labels)} ${passed}`,
    );
  }

  toString(): string {
    return `${this.#lines.join('\n')}\n`;
  }
}

/** Combines the series that differ only in their names: ages by their maximum, and everything else by its sum. */
function withoutNames(
  { kind, name, labels = [] }: MetricDescription,
  samples: Iterable<Sample>,
): Iterable<Sample> {
  const isAge = kind === 'gauge' && name.endsWith('_seconds');
  const combined = new Map<string, Sample>();
  for (const [value, ...values] of samples) {
    const hidden = values.map((text, i) => (NAME_LABELS.has(labels[i]) ? OTHER_NAMES : text));
    const [before = 0] = combined.get(hidden.join()) ?? [];
    combined.set(hidden.join(), [isAge ? Math.max(before, value) : before + value, ...hidden]);
  }
  return combined.values();
}

function pairs(labels: readonly string[], values: readonly (string | number)[]): string {
  return labels.map((label, i) => `${label}="${escaped(String(values[i] ?? ''))}"`).join(',');
}

function braced(labels: string): string {
  return labels === '' ? '' : `{${labels}}`;
}

function escaped(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
