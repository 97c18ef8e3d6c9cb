import type { Buckets } from './quantile.ts';

const SAMPLE = /^([a-z_]+)(?:\{(.*)\})? (\S+)$/;
const LABEL = /([a-z_]+)="((?:[^"\\]|\\.)*)"/g;

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Parses the Prometheus text format 0.0.4. Returns the samples by the name of their metric. */
export function readMetrics(text: string): ReadonlyMap<string, readonly Sample[]> {
  const metrics = new Map<string, Sample[]>();
  for (const line of text.split('\n')) {
    const [, name, labels = '', value] = SAMPLE.exec(line) ?? [];
    if (name === undefined) continue;
    const found = Array.from(labels.matchAll(LABEL), ([, label = '', content = '']) => [label, content]);
    const samples = metrics.get(name) ?? [];
    samples.push({ labels: Object.fromEntries(found) as Sample['labels'], value: Number(value) });
    metrics.set(name, samples);
  }
  return metrics;
}

/** Adds the series of a histogram in seconds, as buckets in milliseconds. @param counts which series, by their labels */
export function toBuckets(
  metrics: ReturnType<typeof readMetrics>,
  name: string,
  counts: (labels: Sample['labels']) => boolean = () => true,
): Buckets {
  const passed = new Map<string, number>();
  for (const { labels, value } of metrics.get(`${name}_bucket`) ?? []) {
    if (!counts(labels)) continue;
    const bound = labels['le'] ?? '';
    passed.set(bound, (passed.get(bound) ?? 0) + value);
  }
  let before = 0;
  return Array.from(passed, ([bound, count]) => {
    const inBucket = count - before;
    before = count;
    return [Number(bound.replace('+Inf', '1000')) * 1000, inBucket] as const;
  });
}
