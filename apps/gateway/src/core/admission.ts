import { performance } from 'node:perf_hooks';
import { AdmissionQueue, type Clock, SHED_RETRY_AFTER_MS } from '@holdfast/io';
import type { Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';

/**
 * The slots keep the queues of the nodes short, so that renewals do not wait there. Either number of starts makes a turn of about ten
 * milliseconds.
 */
const REQUEST_LIMITS = {
  slots: 256,
  slotMs: 500,
  startsPerTurn: 32,
  refusalsPerSecond: 250,
  readBusyMs: () => performance.eventLoopUtilization().active,
};
const KEY_LIMITS = { startsPerTurn: 256 };

/** One error for all shed requests, because a stack trace costs a large part of a refusal. */
export const SHED = new HoldfastError('HF_OVERLOADED', {
  detail: 'the request has waited too long behind others at its gateway',
  outcome: 'not_applied',
  retryAfterMs: SHED_RETRY_AFTER_MS,
});

/** The admission control of a gateway (ADR 0149). */
export class Admission implements MetricSource {
  /** For the routes of the framework. */
  readonly requests: AdmissionQueue;
  /** For single keys on the fast path and in pipelines. */
  readonly keys: AdmissionQueue;

  /** @param getBacklogMs see `DirectClient.getBacklogMs` */
  constructor(clock: Clock, getBacklogMs: (tenant: number) => number = () => 0) {
    this.requests = new AdmissionQueue(clock, {
      ...REQUEST_LIMITS,
      readBacklogMs: (tenant) => getBacklogMs(tenant as number),
    });
    this.keys = new AdmissionQueue(clock, KEY_LIMITS);
  }

  /** Node.js accepts one connection of each listening socket in a turn, and no deadline sees those that wait in the kernel. */
  connectionAccepted(): void {
    this.requests.shortenTurn();
    this.keys.shortenTurn();
  }

  addTo(metrics: MetricsText): void {
    metrics.add(ADMISSION_METRICS, this);
  }
}

export const ADMISSION_METRICS: readonly Metric<Admission>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_http_requests_queued',
    help: 'Requests that wait for their admission.',
    read: ({ requests, keys }) => requests.waitingCount + keys.waitingCount,
  },
  {
    kind: 'counter',
    name: 'holdfast_http_requests_shed_total',
    help: 'Requests that were refused without an effect, because they had waited too long for their admission.',
    read: ({ requests, keys }) => requests.shedCount + keys.shedCount,
  },
];
