import type { Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import type { JobRecord } from './record/job-record.ts';

/** Counts the job attempts of this process. */
export class JobMetrics implements MetricSource {
  readonly #runningCount: () => number;
  readonly #ended = new Map<string, { readonly kind: string; readonly state: string; value: number }>();

  /** @param kinds of jobs. Their failures are counted from 0, because a counter that begins with 1 has no increase. */
  constructor(kinds: Iterable<string>, runningCount: () => number) {
    this.#runningCount = runningCount;
    for (const kind of kinds) this.#getCount(kind, 'failed');
  }

  /** Counts a completed attempt. */
  ended({ kind, state }: Pick<JobRecord, 'kind' | 'state'>): void {
    this.#getCount(kind, state).value += 1;
  }

  #getCount(kind: string, state: string): { value: number } {
    const name = `${kind} ${state}`;
    let count = this.#ended.get(name);
    if (count === undefined) this.#ended.set(name, (count = { kind, state, value: 0 }));
    return count;
  }

  get running(): number {
    return this.#runningCount();
  }

  get attempts(): Iterable<{ readonly kind: string; readonly state: string; readonly value: number }> {
    return this.#ended.values();
  }

  addTo(metrics: MetricsText): void {
    metrics.add(JOB_METRICS, this);
  }
}

export const JOB_METRICS: readonly Metric<JobMetrics>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_jobs_running',
    help: 'Jobs that this process works on.',
    read: ({ running }) => running,
  },
  {
    kind: 'counter',
    name: 'holdfast_jobs_attempts_total',
    help: 'Attempts that ended in this process, by the state of the job after it.',
    labels: ['kind', 'state'],
    read: ({ attempts }) => Array.from(attempts, ({ value, kind, state }) => [value, kind, state]),
  },
];
