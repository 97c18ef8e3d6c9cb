import { existsSync } from 'node:fs';
import { beforeEach, expect, it } from 'vitest';
import { CLUSTER_CONDITIONS, PROCESS_CONDITIONS } from './process-conditions.ts';
import { type ProcessMetrics, ProcessMonitor } from './process-monitor.ts';

const CONDITIONS = [...PROCESS_CONDITIONS, ...CLUSTER_CONDITIONS];
const DAY = 86_400;
const REQUESTS = 'http_server_request_duration_seconds';
const KEYS = 'http_route="/v1/keyspaces/:keyspace/keys/*"';

let minute: number;
let responses: readonly ProcessMetrics[];
let monitor: ProcessMonitor;

beforeEach(() => {
  minute = 0;
  const nowMs = (): number => minute * 60_000;
  monitor = new ProcessMonitor(async () => responses, { monotonicMs: nowMs, wallMs: nowMs });
});

/** Reads once a minute. @returns the kinds of the findings at the end */
async function watch(minutes: number, respond: () => readonly ProcessMetrics[]): Promise<readonly string[]> {
  for (const end = minute + minutes; minute < end; minute++) {
    responses = respond();
    await monitor.step(0);
  }
  return monitor.findings.map(({ kind }) => kind);
}

const node = (id: number, text: string, startedAt = 1): ProcessMetrics => ({
  name: `node ${id}`,
  node: id,
  text: `process_start_time_seconds ${startedAt}\n${text}`,
});
const heap = (used: number): string =>
  `nodejs_heap_size_used_bytes ${used}\nnodejs_heap_size_limit_bytes 100`;
const disk = (free: number): string =>
  `holdfast_node_disk_free_bytes ${free}\nholdfast_node_disk_size_bytes 100`;
const gauge = (name: string) => (value: number) => `holdfast_${name} ${value}`;
const counter = (name: string) => (perMinute: number) => `${name} ${perMinute * minute}`;

/** The kind, its metrics from a value, a value that is still healthy, and one that is not. */
const CASES: readonly (readonly [string, (value: number) => string, number, number])[] = [
  ['memory-low', heap, 90, 91],
  ['event-loop-busy', counter('nodejs_eventloop_active_seconds_total'), 53, 55],
  ...['tls', 'https'].map((use) => {
    const name = `holdfast_${use}_certificate`;
    const toText = (days: number): string =>
      `${name}_not_before_timestamp_seconds ${-300 * DAY}\n${name}_expiry_timestamp_seconds ${days * DAY}`;
    return ['certificate', toText, 15, 13] as const;
  }),
  ['unexpected-exceptions', counter('holdfast_node_exceptions_total{step="apply"}'), 0, 1],
  ['unexpected-exceptions', counter('holdfast_http_exceptions_total'), 0, 1],
  ['replica-lags', gauge('raft_lag_entries'), 10_000, 10_001],
  ['leaderless-replica-away', gauge('leaderless_hint_age_seconds{peer="2"}'), 3600, 3601],
  ['transaction-stuck', gauge('node_oldest_lock_seconds'), 10, 11],
  [
    'log-sync-slow',
    (fast) => `holdfast_log_sync_duration_seconds_count ${1000 * minute}
holdfast_log_sync_duration_seconds_bucket{le="0.128"} ${fast * minute}`,
    991,
    989,
  ],
  ['writes-stall', counter('holdfast_engine_stalled_seconds_total'), 2, 4],
  ['disk-stalled', gauge('node_disk_oldest_operation_seconds'), 7, 8],
  ['disk-fills-up', disk, 25, 24],
  ['disk-fills-up', (perDay) => disk(45 - (perDay * minute) / 1440), 30, 60],
  ['data-damaged', gauge('engine_damaged_spans'), 0, 1],
  ['connections-refused', counter('holdfast_node_connections_refused_total{reason="tls"}'), 5, 7],
  ['nodes-unreachable', gauge('client_nodes_connected'), 1, 0],
  ['link', gauge('client_link_relayed{peer="2"}'), 0, 1],
  ['clock', gauge('client_clock_offset_seconds'), 30, -31],
  ['audit-log-fails', gauge('audit_failing'), 0, 1],
  ['jobs-failing', counter('holdfast_jobs_attempts_total{kind="purge",state="failed"}'), 0, 1],
  ['ranges-unavailable', gauge('raft_ranges_unavailable'), 0, 1],
  ['ranges-under-replicated', gauge('raft_ranges_under_replicated'), 0, 1],
  [
    'leadership-unstable',
    (n) => `holdfast_raft_ranges_led 10\nholdfast_raft_leaderships_total ${n * minute}`,
    3,
    4,
  ],
  [
    'requests-failing',
    (failed) => `${REQUESTS}_count{http_route="/v1/batch",http_response_status_code="404"} ${1000 * minute}
${REQUESTS}_count{http_route="/readyz",http_response_status_code="503"} ${1000 * minute}
${REQUESTS}_count{http_route="/v1/batch",http_response_status_code="503"} ${failed * minute}`,
    10,
    11,
  ],
  [
    'requests-slow',
    (fast) =>
      `${REQUESTS}_count{${KEYS}} ${1000 * minute}\n${REQUESTS}_bucket{${KEYS},le="0.256"} ${fast * minute}`,
    991,
    989,
  ],
  ['audit-log-grows', counter('holdfast_audit_head_sequence'), 120, 121],
  ['webhook-paused', gauge('webhooks_without_owner'), 0, 1],
];

it.each(CASES)(
  'reports %s beyond its threshold, and no longer after a recovery',
  async (kind, toText, good, bad) => {
    expect(await watch(45, () => [node(1, toText(good))])).toEqual([]);
    expect(await watch(45, () => [node(1, toText(bad), 2)])).toEqual([kind]);
    expect(await watch(1, () => [node(1, toText(good), 3)])).toEqual([]);
  },
);

it.each(CONDITIONS)('has a case and a runbook for $kind', ({ kind, runbook = kind }) => {
  expect(CASES.map(([tested]) => tested)).toContain(kind);
  expect(existsSync(new URL(`../../../../docs/operations/runbooks/${runbook}.md`, import.meta.url))).toBe(
    true,
  );
});

it('reports only what has lasted without an interruption or a gap in the readings', async () => {
  const low = (): readonly ProcessMetrics[] => [node(1, heap(95))];
  expect(await watch(10, low)).toEqual([]);
  await watch(1, () => [node(1, heap(50))]);
  expect(await watch(10, low)).toEqual([]);
  minute += 60;
  expect(await watch(10, low)).toEqual([]);
  await watch(1, low);
  expect(monitor.findings).toMatchObject([{ title: 'The heap of node 1 is 95 % full', process: 'node 1' }]);
});

it('keeps the gateways behind one address apart', async () => {
  const respond = (): readonly ProcessMetrics[] => {
    const pod = minute % 3;
    const { text } = node(0, `${heap(pod === 0 ? 95 : 50)}\nholdfast_http_exceptions_total ${pod}`, pod);
    return [{ name: 'gateway holdfast:7700', isShared: true, text }];
  };
  expect(await watch(12, respond)).toEqual(['memory-low']);
});

it('believes the most hopeful of the nodes that respond', async () => {
  const [hopeful, cutOff] = [0, 6].map((ranges, i) => node(i + 1, gauge('raft_ranges_unavailable')(ranges)));
  expect(await watch(5, () => [hopeful, cutOff])).toEqual([]);
  expect(await watch(2, () => [cutOff])).toEqual(['ranges-unavailable']);
});

it('explains for five minutes why a node with a stalled disk is down', async () => {
  await watch(1, () => [node(1, gauge('node_disk_oldest_operation_seconds')(50))]);
  expect(await watch(5, () => [])).toEqual(['disk-stalled']);
  expect(await watch(1, () => [])).toEqual([]);
});

it('reports a process that refuses its token', async () => {
  expect(await watch(1, () => [{ name: 'node 1', text: undefined }])).toEqual(['metrics-refused']);
});
