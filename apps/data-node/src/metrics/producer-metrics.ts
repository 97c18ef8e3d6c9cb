import type { ProducerStatus } from '@holdfast/coordination';
import type { Metric } from '@holdfast/telemetry';

/** Schedules and the other producers. Only the node that runs them has samples. */
export const PRODUCER_METRICS: readonly Metric<readonly ProducerStatus[]>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_producers',
    help: 'Schedules and other producers of messages in the cluster, by kind and by state: `running`, `paused` because the API key of a feed has ended, or `failed`. Only the leader of `meta` reports them.',
    labels: ['kind', 'state'],
    read: (all) =>
      all.flatMap(({ kind, running, paused, failed }) => [
        [running, kind, 'running'] as const,
        [paused, kind, 'paused'] as const,
        [failed, kind, 'failed'] as const,
      ]),
  },
  {
    kind: 'gauge',
    name: 'holdfast_producer_lag_seconds',
    help: 'How far the slowest producer of a kind is behind. For a schedule, this is the time for which an occurrence has been due.',
    labels: ['kind'],
    read: (all) => all.map(({ kind, lagMs }) => [lagMs / 1000, kind]),
  },
];
