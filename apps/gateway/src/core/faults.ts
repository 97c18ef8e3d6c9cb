import { asError } from '@holdfast/io';
import type { Logger, Metric, MetricSource, MetricsText } from '@holdfast/telemetry';

declare module 'fastify' {
  interface FastifyInstance {
    readonly faults: Faults;
  }
}

/** The step in which an exception ended a request: building a response, or writing a stream. */
type Step = 'answer' | 'stream';

/** Counts exceptions after the handler has returned, which no framework catches. Each is a bug that ends one request. */
export class Faults implements MetricSource {
  readonly #log: Logger;
  readonly #counts = new Map<Step, number>([
    ['answer', 0],
    ['stream', 0],
  ]);

  constructor(log: Logger) {
    this.#log = log;
  }

  note(step: Step, thrown: unknown, request: string): void {
    this.#counts.set(step, (this.#counts.get(step) ?? 0) + 1);
    this.#log.error({ err: asError(thrown), step, request }, 'an exception ended a request');
  }

  get counts(): ReadonlyMap<Step, number> {
    return this.#counts;
  }

  addTo(metrics: MetricsText): void {
    metrics.add(FAULT_METRICS, this);
  }
}

export const FAULT_METRICS: readonly Metric<Faults>[] = [
  {
    kind: 'counter',
    name: 'holdfast_http_exceptions_total',
    help: 'Requests that an unexpected exception ended after their handler had returned, by the step that threw.',
    labels: ['step'],
    read: ({ counts }) => Array.from(counts, ([step, count]) => [count, step]),
  },
];
