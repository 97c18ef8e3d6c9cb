import type { Node } from '@holdfast/store';
import type { Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import { VERSION } from '../node-report.ts';
import { ENGINE_METRICS } from './engine-metrics.ts';
import { KeyspaceBytes } from './keyspace-bytes.ts';
import { LEADERLESS_METRICS } from './leaderless-metrics.ts';
import type { NodeCounts } from './node-counts.ts';
import type { NodeReading } from './node-reading.ts';
import { labelledRanges, RAFT_METRICS, RANGE_METRICS } from './raft-metrics.ts';

/** A node with its ranges and its engine. */
export class NodeMetrics implements MetricSource {
  readonly #node: Pick<Node, 'status' | 'activity' | 'tree' | 'leaderless' | 'replication' | 'peers'>;
  readonly #counts: NodeCounts;
  readonly #keyspaceBytes: KeyspaceBytes;

  constructor(
    node: Pick<
      Node,
      'status' | 'activity' | 'tree' | 'keyspaceName' | 'leaderless' | 'replication' | 'peers'
    >,
    counts: NodeCounts,
  ) {
    this.#node = node;
    this.#counts = counts;
    this.#keyspaceBytes = new KeyspaceBytes(node, counts.tableBytes);
  }

  addTo(metrics: MetricsText): void {
    const node = this.#node;
    const activity = node.activity();
    const all = [
      ...NODE_METRICS,
      ...RAFT_METRICS,
      ...RANGE_METRICS,
      ...LEADERLESS_METRICS,
      ...ENGINE_METRICS,
    ];
    metrics.add(all, {
      status: node.status(),
      activity,
      engine: node.tree.stats(),
      leaderless: node.leaderless.activity(),
      replication: node.replication(),
      peers: node.peers(),
      counts: this.#counts,
      keyspaceBytes: this.#keyspaceBytes,
      labelled: labelledRanges(activity),
    });
  }
}

export const NODE_METRICS: readonly Metric<NodeReading>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_node_info',
    help: 'Always 1; the labels name the node and its version.',
    labels: ['node', 'version'],
    read: ({ status }) => [[1, status.id, VERSION]],
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_ready',
    help: '1 when the node serves and every range has a leader.',
    read: ({ status }) => Number(status.ready),
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_peers_connected',
    help: 'Other nodes with an open connection.',
    read: ({ status }) => status.connected.length,
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_link_down',
    help: 'For each other node: 1 while this node has no connection to it, although gossip does not report it as dead.',
    labels: ['node', 'peer'],
    read: ({ status, peers }) =>
      peers.map(({ id, verdict }) => [
        Number(verdict !== 'dead' && !status.connected.includes(id)),
        status.id,
        id,
      ]),
  },
  {
    kind: 'histogram',
    name: 'holdfast_node_operation_duration_seconds',
    help: 'Operations of clients, from arrival to response. Scans count by page.',
    labels: ['kind'],
    read: ({ activity: { reads, writes } }) => [
      [reads, 'read'],
      [writes, 'write'],
    ],
  },
  {
    kind: 'counter',
    name: 'holdfast_node_operations_refused_total',
    help: 'Operations that were refused, by code. Clients repeat some of them elsewhere.',
    labels: ['code'],
    read: ({ activity }) => activity.refused.map(([code, count]) => [count, code]),
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_requests_in_flight',
    help: 'Batches without a complete response.',
    read: ({ status }) => status.requestsInFlight,
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_watches',
    help: 'Watches that the node serves.',
    read: ({ status }) => status.watches,
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_oldest_lock_seconds',
    help: 'Age of the oldest lock of a transaction over several ranges, in ranges that this node leads. Usually milliseconds.',
    read: ({ status }) => status.oldestLockMs / 1000,
  },
  {
    kind: 'counter',
    name: 'holdfast_node_connections_refused_total',
    help: 'Connections closed because of invalid data, or rejected at the handshake; the reason is a violation, a code, or tls.',
    labels: ['reason'],
    read: ({ counts }) => Array.from(counts.refused, ([reason, count]) => [count, reason]),
  },
  {
    kind: 'counter',
    name: 'holdfast_node_exceptions_total',
    help: 'Requests that an unexpected exception ended, which is in the log, by the step that threw.',
    labels: ['step'],
    read: ({ counts }) => Array.from(counts.answersFailed, ([step, count]) => [count, step]),
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_clock_offset_seconds',
    help: "Wall clock of the machine minus the node's time, which does not follow its jumps.",
    read: ({ status }) => status.clock.wallOffsetMs / 1000,
  },
  {
    kind: 'counter',
    name: 'holdfast_node_clock_jumps_total',
    help: 'Jumps of the wall clock by half a second and more.',
    read: ({ status }) => status.clock.jumps,
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_clock_agreed',
    help: "0 while the node leads nothing because its time is not the majority's.",
    read: ({ status }) => Number(status.clock.isAgreed),
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_disk_size_bytes',
    help: 'Size of the file system of the data.',
    read: ({ activity }) => activity.disk?.totalBytes,
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_disk_free_bytes',
    help: 'Free space in the file system of the data.',
    read: ({ activity }) => activity.disk?.freeBytes,
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_disk_used_bytes',
    help: 'Files of the node by reason: `live` and `obsolete` versions in tables, the log, and `spare` files that the log reuses. Obsolete versions are dropped some time after the retention.',
    labels: ['reason'],
    read: ({ activity, engine }) => {
      const sum = (field: 'bytes' | 'obsoleteBytes'): number =>
        engine.levels.reduce((total, level) => total + level[field], 0);
      const obsoleteBytes = sum('obsoleteBytes');
      return [
        [sum('bytes') - obsoleteBytes, 'live'],
        [obsoleteBytes, 'obsolete'],
        [activity.logBytes, 'log'],
        [activity.logSpareBytes, 'spare'],
      ];
    },
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_disk_full',
    help: '1 while the disk is nearly full and writes are refused.',
    read: ({ status }) => Number(status.isShortOfSpace),
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_disk_oldest_operation_seconds',
    help: 'Age of the oldest disk operation that has not returned, without pauses of the process. From 8 s on, the node is not ready.',
    read: ({ status }) => status.oldestDiskOperationMs / 1000,
  },
  {
    kind: 'gauge',
    name: 'holdfast_node_slow',
    help: '1 while the node avoids leadership because it is much slower than its peers, by cause: `disk`, or `pauses` of the process.',
    labels: ['cause'],
    read: ({ status }) => ['disk', 'pauses'].map((cause) => [Number(status.slowness === cause), cause]),
  },
];
