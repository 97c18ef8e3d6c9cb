import type { NodeActivity, RangeStatus } from '@holdfast/store';
import type { Metric, Sample } from '@holdfast/telemetry';
import type { NodeReading } from './node-reading.ts';

export const RAFT_METRICS: readonly Metric<NodeReading>[] = [
  {
    kind: 'counter',
    name: 'holdfast_raft_elections_total',
    help: 'Elections that this node has started, in all ranges.',
    read: ({ counts }) => counts.raft.elections,
  },
  {
    kind: 'counter',
    name: 'holdfast_raft_leaderships_total',
    help: 'How often this node has become the leader of a range.',
    read: ({ counts }) => counts.raft.leaderships,
  },
  {
    kind: 'gauge',
    name: 'holdfast_raft_ranges_led',
    help: 'Ranges that this node leads.',
    read: ({ status }) => status.ranges.filter(({ role }) => role === 'leader').length,
  },
  {
    kind: 'gauge',
    name: 'holdfast_raft_ranges_leaderless',
    help: 'Ranges of this node without a known leader.',
    read: ({ status }) => status.ranges.filter(({ leader }) => leader === 0).length,
  },
  {
    kind: 'gauge',
    name: 'holdfast_raft_replica_stopped_entry',
    help: 'For each replica of this node that an exception has stopped: the index of the entry that it cannot apply.',
    labels: ['range'],
    read: ({ status }) =>
      status.ranges
        .flatMap(({ id, stopped }): Sample[] => (stopped === undefined ? [] : [[stopped.index, id]]))
        .slice(0, LABELLED_RANGES_MAX),
  },
  {
    kind: 'gauge',
    name: 'holdfast_raft_ranges_under_replicated',
    help: 'Ranges of the whole cluster with fewer live voters than configured, as this node sees them.',
    read: ({ replication }) => replication.underReplicated,
  },
  {
    kind: 'gauge',
    name: 'holdfast_raft_ranges_unavailable',
    help: 'Ranges of the whole cluster without a live majority of their voters, as this node sees them.',
    read: ({ replication }) => replication.unavailable,
  },
  {
    kind: 'gauge',
    name: 'holdfast_raft_lag_entries',
    help: 'Entries that the slowest replica lacks, of all ranges that this node leads. Without replicas on nodes that are down.',
    read: ({ status }) => status.ranges.reduce((most, { missing }) => Math.max(most, missing), 0),
  },
  {
    kind: 'counter',
    name: 'holdfast_raft_entries_total',
    help: 'Entries that this node has written to its log: proposed as a leader, or received from one.',
    labels: ['origin'],
    read: ({ counts: { raft } }) => [
      [raft.proposed, 'proposed'],
      [raft.received, 'received'],
    ],
  },
  {
    kind: 'counter',
    name: 'holdfast_raft_snapshots_installed_total',
    help: 'Replicas that were replaced by a snapshot, because they lagged or were damaged.',
    read: ({ counts }) => counts.raft.snapshots,
  },
  {
    kind: 'histogram',
    name: 'holdfast_log_sync_duration_seconds',
    help: 'From handing entries to the log until they are durable: waiting, writing and fsync.',
    read: ({ activity }) => activity.logSyncs,
  },
  {
    kind: 'counter',
    name: 'holdfast_log_entry_bytes_total',
    help: 'Content of the entries that were written to the log.',
    read: ({ counts }) => counts.raft.bytes,
  },
  {
    kind: 'gauge',
    name: 'holdfast_log_size_bytes',
    help: 'Segments of the log on disk.',
    read: ({ activity }) => activity.logBytes,
  },
];

/**
 * Most ranges of a node with samples of their own, because a node can have thousands: the busiest since its start, which
 * change rarely. Alerts use the sums above.
 */
export const LABELLED_RANGES_MAX = 100;

const RANGE = { labels: ['range'] } as const;

/** The ranges that have samples of their own. */
export function labelledRanges({ ranges }: Pick<NodeActivity, 'ranges'>): ReadonlySet<number> {
  const busiest =
    ranges.length <= LABELLED_RANGES_MAX
      ? ranges
      : ranges.toSorted((a, b) => b.reads + b.writes - (a.reads + a.writes) || a.id - b.id);
  return new Set(busiest.slice(0, LABELLED_RANGES_MAX).map(({ id }) => id));
}

function perRange(value: (range: RangeStatus) => number) {
  return ({ status, labelled }: NodeReading): Sample[] =>
    status.ranges.filter(({ id }) => labelled.has(id)).map((range) => [value(range), range.id]);
}

function toLoad(value: (range: NodeActivity['ranges'][number]) => number) {
  return ({ activity, labelled }: NodeReading): Sample[] =>
    activity.ranges.filter(({ id }) => labelled.has(id)).map((range) => [value(range), range.id]);
}

/** One sample for each replica of a range on this node, for at most {@link LABELLED_RANGES_MAX} ranges. */
export const RANGE_METRICS: readonly Metric<NodeReading>[] = [
  {
    ...RANGE,
    kind: 'gauge',
    name: 'holdfast_range_leader',
    help: '1 when this node leads the range.',
    read: perRange(({ role }) => Number(role === 'leader')),
  },
  {
    ...RANGE,
    kind: 'gauge',
    name: 'holdfast_range_term',
    help: 'Raft term of the range. Every election increases it.',
    read: perRange(({ term }) => term),
  },
  {
    ...RANGE,
    kind: 'gauge',
    name: 'holdfast_range_last_index',
    help: 'Last entry in the log of this replica.',
    read: perRange(({ last }) => last),
  },
  {
    ...RANGE,
    kind: 'gauge',
    name: 'holdfast_range_commit_index',
    help: 'Last entry known to be committed.',
    read: perRange(({ commit }) => commit),
  },
  {
    ...RANGE,
    kind: 'gauge',
    name: 'holdfast_range_applied_index',
    help: 'Last entry that this replica has applied.',
    read: perRange(({ applied }) => applied),
  },
  {
    ...RANGE,
    kind: 'gauge',
    name: 'holdfast_range_lag_entries',
    help: 'Entries that the slowest replica lacks. Only the leader has a sample. Without replicas on nodes that are down.',
    read: ({ status, labelled }) =>
      status.ranges
        .filter(({ id, role }) => role === 'leader' && labelled.has(id))
        .map(({ id, missing }) => [missing, id]),
  },
  {
    ...RANGE,
    kind: 'counter',
    name: 'holdfast_range_reads_total',
    help: 'Reads of clients that began at this node.',
    read: toLoad(({ reads }) => reads),
  },
  {
    ...RANGE,
    kind: 'counter',
    name: 'holdfast_range_writes_total',
    help: 'Writes of clients that began at this node.',
    read: toLoad(({ writes }) => writes),
  },
  {
    ...RANGE,
    kind: 'gauge',
    name: 'holdfast_range_size_bytes',
    help: 'Estimate of what the range takes on this node.',
    read: toLoad(({ bytes }) => bytes),
  },
];
