import type { Metric } from '@holdfast/telemetry';
import type { NodeReading } from './node-reading.ts';

/** Leaderless keyspaces of which the node is a replica. */
export const LEADERLESS_METRICS: readonly Metric<NodeReading>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_leaderless_hint_size_bytes',
    help: 'Keys that this node keeps for another one, which has missed writes to them.',
    labels: ['peer'],
    read: ({ leaderless }) => leaderless.hints.map(({ node, bytes }) => [bytes, node]),
  },
  {
    kind: 'gauge',
    name: 'holdfast_leaderless_hint_age_seconds',
    help: 'Since when another node has missed writes. After three hours it has to get them by a comparison.',
    labels: ['peer'],
    read: ({ leaderless }) => leaderless.hints.map(({ node, ageMs }) => [ageMs / 1000, node]),
  },
  {
    kind: 'counter',
    name: 'holdfast_leaderless_repaired_keys_total',
    help: 'Keys that differed between this replica and others, and were repaired.',
    read: ({ leaderless }) => leaderless.repairedKeys,
  },
  {
    kind: 'gauge',
    name: 'holdfast_leaderless_incomplete_keyspaces',
    help: 'Keyspaces for which this node is a new replica that does not have everything yet.',
    read: ({ leaderless }) => leaderless.incomplete,
  },
  {
    kind: 'gauge',
    name: 'holdfast_leaderless_unsettled_seconds',
    help: 'The longest time for which a keyspace was not found equal at all its replicas. Deletions since then take space.',
    read: ({ leaderless }) => leaderless.unsettledMs / 1000,
  },
];
