import { readMetrics, type Sample } from '../console/metrics-reader.ts';

/** The longest window of a condition, in milliseconds. */
export const HISTORY_MS = 6 * 3_600_000;
/** Checks can come at any rate, so only readings that are so far apart are kept, in milliseconds. */
const SPACING_MS_MIN = 10_000;

type Filter = (labels: Sample['labels']) => boolean;

const REQUESTS = 'http_server_request_duration_seconds';
const isOfApi: Filter = ({ http_route: route = '' }) => /^\/(v1\/|kv\/|dynamodb)/.test(route);
const isOfKey: Filter = (labels) => labels['http_route'] === '/v1/keyspaces/:keyspace/keys/*';

/** The numbers that the verdict needs from the metrics of a process. A gauge that it lacks is NaN, which meets no condition. */
export function toFigures(text: string) {
  const metrics = readMetrics(text);
  const list = (name: string, filter: Filter = () => true): readonly number[] =>
    (metrics.get(name) ?? []).filter(({ labels }) => filter(labels)).map(({ value }) => value);
  const count = (name: string, filter?: Filter): number => list(name, filter).reduce((a, b) => a + b, 0);
  const gauge = (name: string): number => (metrics.has(name) ? Math.max(...list(name)) : Number.NaN);
  return {
    startedAtSeconds: gauge('process_start_time_seconds'),
    heapShare: gauge('nodejs_heap_size_used_bytes') / gauge('nodejs_heap_size_limit_bytes'),
    busySeconds: count('nodejs_eventloop_active_seconds_total'),
    tlsValidFromSeconds: gauge('holdfast_tls_certificate_not_before_timestamp_seconds'),
    tlsExpiresAtSeconds: gauge('holdfast_tls_certificate_expiry_timestamp_seconds'),
    httpsValidFromSeconds: gauge('holdfast_https_certificate_not_before_timestamp_seconds'),
    httpsExpiresAtSeconds: gauge('holdfast_https_certificate_expiry_timestamp_seconds'),
    exceptions: count('holdfast_node_exceptions_total') + count('holdfast_http_exceptions_total'),

    rangesUnavailable: gauge('holdfast_raft_ranges_unavailable'),
    rangesUnderReplicated: gauge('holdfast_raft_ranges_under_replicated'),
    rangesLed: count('holdfast_raft_ranges_led'),
    leaderships: count('holdfast_raft_leaderships_total'),
    lagEntries: gauge('holdfast_raft_lag_entries'),
    hintAgeSeconds: gauge('holdfast_leaderless_hint_age_seconds'),
    oldestLockSeconds: gauge('holdfast_node_oldest_lock_seconds'),
    syncs: count('holdfast_log_sync_duration_seconds_count'),
    fastSyncs: count('holdfast_log_sync_duration_seconds_bucket', ({ le }) => le === '0.128'),
    stalledSeconds: count('holdfast_engine_stalled_seconds_total'),
    damagedSpans: gauge('holdfast_engine_damaged_spans'),
    diskOperationSeconds: gauge('holdfast_node_disk_oldest_operation_seconds'),
    diskFreeBytes: gauge('holdfast_node_disk_free_bytes'),
    diskBytes: gauge('holdfast_node_disk_size_bytes'),
    refusedConnections: count('holdfast_node_connections_refused_total'),

    nodesConnected: gauge('holdfast_client_nodes_connected'),
    relayedLinks: count('holdfast_client_link_relayed'),
    clockOffsetSeconds: gauge('holdfast_client_clock_offset_seconds'),
    requests: count(`${REQUESTS}_count`, isOfApi),
    failedRequests: count(
      `${REQUESTS}_count`,
      (labels) => isOfApi(labels) && Number(labels['http_response_status_code']) >= 500,
    ),
    keyRequests: count(`${REQUESTS}_count`, isOfKey),
    fastKeyRequests: count(`${REQUESTS}_bucket`, (labels) => isOfKey(labels) && labels['le'] === '0.256'),
    auditFailing: gauge('holdfast_audit_failing'),
    auditRecords: count('holdfast_audit_head_sequence'),
    webhooksWithoutOwner: gauge('holdfast_webhooks_without_owner'),
    // Backups and drills have findings of their own, which end with the next success.
    failedJobs: count(
      'holdfast_jobs_attempts_total',
      ({ state, kind }) => state === 'failed' && kind !== 'backup' && kind !== 'backup-drill',
    ),
  };
}

export type Figures = Readonly<ReturnType<typeof toFigures>>;

interface Reading {
  /** Monotonic. */
  readonly atMs: number;
  readonly figures: Figures;
}

/** The figures of one process over time. A restart begins a new history, so counters never fall. */
export class ProcessHistory {
  #readings: readonly Reading[];
  #latest: Reading;

  constructor(first: Reading) {
    this.#readings = [first];
    this.#latest = first;
  }

  get now(): Figures {
    return this.#latest.figures;
  }

  get readAtMs(): number {
    return this.#latest.atMs;
  }

  add(reading: Reading): void {
    this.#latest = reading;
    if (this.#readings.some(({ atMs }) => reading.atMs - atMs < SPACING_MS_MIN)) return;
    this.#readings = [...this.#readings.filter(({ atMs }) => reading.atMs - atMs <= HISTORY_MS), reading];
  }

  /** Within the window, or the part of it that has been read. */
  increase(name: keyof Figures, windowMs: number): number {
    return this.now[name] - this.#findFirst(windowMs).figures[name];
  }

  /** Per second. NaN with only one reading. */
  rate(name: keyof Figures, windowMs: number): number {
    return (1000 * this.increase(name, windowMs)) / (this.readAtMs - this.#findFirst(windowMs).atMs);
  }

  #findFirst(windowMs: number): Reading {
    return this.#readings.find(({ atMs }) => this.readAtMs - atMs <= windowMs) ?? this.#latest;
  }
}
