import type { DirectClient } from '@holdfast/client/direct';
import type { Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import type { ErrorCode } from '@holdfast/wire';

/** What a client has done because of failures. */
export class ClientCounts {
  readonly retries = new Map<ErrorCode, number>();
  readonly disconnects = new Map<ErrorCode, number>();
  hedged = 0;
  leadersLost = 0;

  retried(code: ErrorCode): void {
    this.retries.set(code, (this.retries.get(code) ?? 0) + 1);
  }

  disconnected(code: ErrorCode): void {
    this.disconnects.set(code, (this.disconnects.get(code) ?? 0) + 1);
  }
}

interface ClientReading extends Pick<DirectClient, 'pendingOps' | 'topology'> {
  readonly counts: ClientCounts;
}

/** The client library of a process: its way to the data nodes. */
export class ClientMetrics implements MetricSource {
  readonly #client: Pick<DirectClient, 'pendingOps' | 'topology'>;
  readonly #counts: ClientCounts;

  constructor(client: Pick<DirectClient, 'pendingOps' | 'topology'>, counts: ClientCounts) {
    this.#client = client;
    this.#counts = counts;
  }

  addTo(metrics: MetricsText): void {
    const { pendingOps, topology } = this.#client;
    metrics.add(CLIENT_METRICS, { pendingOps, topology, counts: this.#counts });
  }
}

export const CLIENT_METRICS: readonly Metric<ClientReading>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_client_operations_in_flight',
    help: 'Operations on their way to the data nodes, and those that wait for a leader.',
    read: ({ pendingOps }) => pendingOps,
  },
  {
    kind: 'gauge',
    name: 'holdfast_client_nodes_connected',
    help: 'Data nodes with an open connection.',
    read: ({ topology }) => topology?.connected.length,
  },
  {
    kind: 'gauge',
    name: 'holdfast_client_link_relayed',
    help: 'For each connected data node: 1 while its connection goes through another node, because the direct one has failed.',
    labels: ['peer'],
    read: ({ topology }) =>
      [...new Set(topology?.connected)].map((peer) => [
        Number(topology?.relayed.some(({ node }) => node === peer)),
        peer,
      ]),
  },
  {
    kind: 'gauge',
    name: 'holdfast_client_nodes_suspended',
    help: 'Data nodes that get no requests after repeated failures (open circuit breaker).',
    read: ({ topology }) => topology?.suspended.length,
  },
  {
    kind: 'gauge',
    name: 'holdfast_client_ranges_without_leader',
    help: 'Ranges without a known leader.',
    read: ({ topology }) => topology?.leaders.filter(({ leader }) => leader === 0).length,
  },
  {
    kind: 'gauge',
    name: 'holdfast_client_retry_budget',
    help: 'Repetitions that are still allowed at once, of 256. At 0, failures reach the caller.',
    read: ({ topology }) => topology?.retriesLeft,
  },
  {
    kind: 'gauge',
    name: 'holdfast_client_clock_offset_seconds',
    help: 'How far the wall clock of this process is ahead of the time of the cluster, to about the duration of its last write. 0 before the first one.',
    read: ({ topology }) => (topology?.clockOffsetMs ?? 0) / 1000,
  },
  {
    kind: 'counter',
    name: 'holdfast_client_retries_total',
    help: 'Operations that were sent again, by the code of the failure.',
    labels: ['code'],
    read: ({ counts }) => Array.from(counts.retries, ([code, count]) => [count, code]),
  },
  {
    kind: 'counter',
    name: 'holdfast_client_hedged_reads_total',
    help: 'Weak reads that were also sent to a second replica because the first one was slow.',
    read: ({ counts }) => counts.hedged,
  },
  {
    kind: 'counter',
    name: 'holdfast_client_leaders_lost_total',
    help: 'Searches for the leader of a range after it had changed or failed.',
    read: ({ counts }) => counts.leadersLost,
  },
  {
    kind: 'counter',
    name: 'holdfast_client_disconnects_total',
    help: 'Connections to data nodes that have ended, by the code of the reason.',
    labels: ['code'],
    read: ({ counts }) => Array.from(counts.disconnects, ([code, count]) => [count, code]),
  },
];
