import type { Named } from '@holdfast/client';
import type { Coordination, QueueStats } from '@holdfast/coordination';
import type { Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';

/** Most queues with metrics at one gateway. Further ones get theirs when others have been idle for an hour. */
const MEASURED_QUEUES_MAX = 100;
/** A queue has metrics for so long after its last use through this gateway, in milliseconds. */
const IDLE_MS = 60 * 60 * 1000;
/** Least time between the end of one measurement of all queues and the next, in milliseconds. Anyone can request the metrics. */
const PAUSE_MS = 10_000;

interface MeasuredQueue {
  /** The name, also if `queue` has the id. */
  readonly keyspace: string;
  queue: Named;
  usedAtMs: number;
  stats: QueueStats | undefined;
}

/**
 * The depth and the age of the queues that were recently used through this gateway. A scrape shows the last measurement and starts
 * the next one, so a gateway that nobody scrapes reads nothing.
 */
export class QueueMetrics implements MetricSource {
  readonly #coordination: Pick<Coordination, 'queueStats'>;
  readonly #monotonicMs: () => number;
  readonly #queues = new Map<string, MeasuredQueue>();
  /** Infinite during a measurement. */
  #nextAtMs = 0;

  constructor(coordination: Pick<Coordination, 'queueStats'>, monotonicMs = (): number => performance.now()) {
    this.#coordination = coordination;
    this.#monotonicMs = monotonicMs;
  }

  /** @param keyspace its name @param queue as it was permitted */
  used(keyspace: string, queue: Named): void {
    const key = `${keyspace}/${queue.name}`;
    const known = this.#queues.get(key);
    const use = { queue: { keyspace: queue.keyspace, name: queue.name }, usedAtMs: this.#monotonicMs() };
    if (known !== undefined) Object.assign(known, use);
    else if (this.#queues.size < MEASURED_QUEUES_MAX)
      this.#queues.set(key, { keyspace, ...use, stats: undefined });
  }

  addTo(metrics: MetricsText): void {
    metrics.add(QUEUE_METRICS, [...this.#queues.values()]);
    if (this.#queues.size > 0 && this.#monotonicMs() >= this.#nextAtMs) void this.#measure();
  }

  /** One queue after the other. Never rejects. */
  async #measure(): Promise<void> {
    this.#nextAtMs = Number.POSITIVE_INFINITY;
    for (const [key, measured] of Array.from(this.#queues)) {
      if (this.#monotonicMs() - measured.usedAtMs > IDLE_MS) {
        this.#queues.delete(key);
        continue;
      }
      try {
        measured.stats = await this.#coordination.queueStats(measured.queue);
      } catch (error) {
        // An outage leaves a gap instead of an outdated value. A deleted keyspace or an invalid name is final.
        measured.stats = undefined;
        if (!(error instanceof HoldfastError) || !error.retryable) this.#queues.delete(key);
      }
    }
    this.#nextAtMs = this.#monotonicMs() + PAUSE_MS;
  }
}

export const QUEUE_METRICS: readonly Metric<readonly MeasuredQueue[]>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_queue_messages',
    help: `Messages of a queue by state: ready, delayed, blocked, in_flight or dead. For up to ${MEASURED_QUEUES_MAX} queues that were used through this gateway in the last hour, as of the previous scrape. Combine gateways with max().`,
    labels: ['keyspace', 'queue', 'state'],
    read: (queues) =>
      queues.flatMap(({ keyspace, queue: { name }, stats }) =>
        stats === undefined
          ? []
          : ([
              [stats.ready, keyspace, name, 'ready'],
              [stats.delayed, keyspace, name, 'delayed'],
              [stats.blocked, keyspace, name, 'blocked'],
              [stats.inFlight, keyspace, name, 'in_flight'],
              [stats.dead, keyspace, name, 'dead'],
            ] as const),
      ),
  },
  {
    kind: 'gauge',
    name: 'holdfast_queue_oldest_message_age_seconds',
    help: 'Time since the oldest ready message of the same queues became due; 0 if none is ready.',
    labels: ['keyspace', 'queue'],
    read: (queues) =>
      queues.flatMap(({ keyspace, queue: { name }, stats }) =>
        stats === undefined ? [] : [[(stats.oldestAgeMs ?? 0) / 1000, keyspace, name] as const],
      ),
  },
];
