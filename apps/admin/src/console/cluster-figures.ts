import type { NodeActivity, NodeReport } from '@holdfast/service';
import type { ClusterReading, GatewayReading, NodeReading } from './cluster-reading.ts';
import type { GatewayFigures, KeyspaceLoad, NodeFigures, NodeRates, RangeRow } from './messages.ts';
import { BUCKET_WIDTH, type Buckets, quantile, since, together } from './quantile.ts';
import { nodeSeries } from './series.ts';

/** The figures for the time between two consecutive readings. */
export interface ClusterFigures {
  readonly nodes: readonly NodeFigures[];
  readonly gateways: readonly GatewayFigures[];
  readonly ranges: readonly RangeRow[];
  /** One value per series; null without a measurement. */
  readonly series: Readonly<Record<string, number | null>>;
}

type Starts = ReadonlyMap<number, { readonly keyspace: number; readonly key: string }>;

type Loads = ReadonlyMap<number, readonly KeyspaceLoad[]>;

/**
 * @param starts the first keys of the ranges, as far as known
 * @param loads the load of each range by keyspace, as far as known
 */
export function figuresBetween(
  before: ClusterReading | undefined,
  now: ClusterReading,
  starts: Starts = new Map(),
  loads: Loads = new Map(),
): ClusterFigures {
  const committed = committedIndexes(now.nodes);
  const spans = now.nodes.map((node) =>
    toNodeSpan(
      before?.nodes.find(({ id }) => id === node.id),
      node,
    ),
  );
  const nodes = now.nodes.map((node, i) => {
    const verdict = verdictOn(node.id, now.nodes);
    return { ...nodeFigures(node, spans[i], committed), ...(verdict !== undefined && { verdict }) };
  });
  const gatewaySpans = now.gateways.map((gateway) =>
    gatewaySpan(
      before?.gateways.find(({ url }) => url === gateway.url),
      gateway,
    ),
  );
  return {
    nodes,
    gateways: gatewaySpans.map(({ figures }) => figures),
    ranges: rangeRows(now.nodes, spans, committed, starts, loads),
    series: {
      ...clusterSeries(nodes, spans, gatewaySpans),
      ...Object.assign({}, ...nodes.map(seriesOfNode)),
    },
  };
}

/** The activity of a node between two readings. */
interface NodeSpan {
  readonly seconds: number;
  readonly before: NodeActivity;
  readonly now: NodeActivity;
  readonly reads: Buckets;
  readonly writes: Buckets;
  readonly syncs: Buckets;
}

/** Undefined unless both readings are from the same process. */
function toNodeSpan(before: NodeReading | undefined, now: NodeReading): NodeSpan | undefined {
  if (before?.activity === undefined || now.activity === undefined) return undefined;
  const seconds = (now.atMs - before.atMs) / 1000;
  const isSame = before.report?.pid === now.report?.pid;
  if (!isSame || seconds <= 0 || now.activity.process.cpuSeconds < before.activity.process.cpuSeconds)
    return undefined;
  return {
    seconds,
    before: before.activity,
    now: now.activity,
    reads: since(before.activity.reads.buckets, now.activity.reads.buckets),
    writes: since(before.activity.writes.buckets, now.activity.writes.buckets),
    syncs: since(before.activity.logSyncs.buckets, now.activity.logSyncs.buckets),
  };
}

function nodeFigures(
  { id, report }: NodeReading,
  span: NodeSpan | undefined,
  committed: ReadonlyMap<number, number>,
): NodeFigures {
  if (report === undefined) {
    return { id, state: 'down', ready: false, leads: 0, replicas: 0, entriesBehind: 0, isClockAgreed: true };
  }
  const { state, ready, reason, address, version, uptimeSeconds, ranges, clock } = report;
  return {
    id,
    state,
    ready,
    ...(reason === undefined ? {} : { reason }),
    address,
    version,
    uptimeSeconds,
    leads: ranges.filter(({ role }) => role === 'leader').length,
    replicas: ranges.length,
    entriesBehind: Math.max(0, ...ranges.map((range) => (committed.get(range.id) ?? 0) - range.applied)),
    isClockAgreed: clock?.isAgreed ?? true,
    ...(span === undefined ? {} : { activity: nodeRates(span) }),
  };
}

/** The verdict of most other nodes that report one; undefined: alive. */
function verdictOn(id: number, nodes: readonly NodeReading[]): NodeFigures['verdict'] {
  const verdicts = nodes.flatMap(({ report }) =>
    (report?.peers ?? []).filter((peer) => peer.id === id).map(({ verdict }) => verdict),
  );
  return (['dead', 'suspect'] as const).find(
    (worse) => verdicts.filter((verdict) => verdict === worse).length * 2 > verdicts.length,
  );
}

function nodeRates({ seconds, before, now, reads, writes, syncs }: NodeSpan): NodeRates {
  const [syncMsP50, syncMsP99] = [quantile(syncs, 0.5), quantile(syncs, 0.99)];
  return {
    readsPerSecond: countSamples(reads) / seconds,
    writesPerSecond: countSamples(writes) / seconds,
    cpuCores: (now.process.cpuSeconds - before.process.cpuSeconds) / seconds,
    residentBytes: now.process.residentBytes,
    ...(now.disk === undefined ? {} : { disk: now.disk }),
    isShortOfSpace: now.isShortOfSpace,
    tableBytes: now.tableBytes,
    logBytes: now.logBytes,
    ...(syncMsP50 === null ? {} : { syncMsP50 }),
    ...(syncMsP99 === null ? {} : { syncMsP99 }),
    stalled: Math.min(1, (now.stalledMs - before.stalledMs) / 1000 / seconds),
    watches: now.watches,
  };
}

function countSamples(buckets: Buckets): number {
  return buckets.reduce((sum, [, count]) => sum + count, 0);
}

/** The highest committed entry of each range that any node reports. */
function committedIndexes(nodes: readonly NodeReading[]): ReadonlyMap<number, number> {
  const committed = new Map<number, number>();
  for (const { report } of nodes) {
    for (const { id, commit } of report?.ranges ?? [])
      committed.set(id, Math.max(commit, committed.get(id) ?? 0));
  }
  return committed;
}

interface RangeSum {
  leader: number;
  term: number;
  nodes: number[];
  reads: number;
  writes: number;
  bytes: number;
  behind: number;
}

function rangeRows(
  nodes: readonly NodeReading[],
  spans: readonly (NodeSpan | undefined)[],
  committed: ReadonlyMap<number, number>,
  starts: Starts,
  loads: Loads,
): readonly RangeRow[] {
  const sums = new Map<number, RangeSum>();
  const sumRange = (id: number): RangeSum => {
    let sum = sums.get(id);
    if (sum === undefined) {
      sum = { leader: 0, term: -1, nodes: [], reads: 0, writes: 0, bytes: 0, behind: 0 };
      sums.set(id, sum);
    }
    return sum;
  };
  for (const { id: node, report } of nodes) {
    for (const range of report?.ranges ?? []) addReplica(sumRange(range.id), node, range, committed);
  }
  for (const span of spans) {
    if (span === undefined) continue;
    const before = new Map(span.before.ranges.map((range) => [range.id, range]));
    for (const { id, reads, writes, bytes } of span.now.ranges) {
      const sum = sumRange(id);
      sum.reads += (reads - (before.get(id)?.reads ?? 0)) / span.seconds;
      sum.writes += (writes - (before.get(id)?.writes ?? 0)) / span.seconds;
      sum.bytes = Math.max(sum.bytes, bytes);
    }
  }
  return [...sums]
    .toSorted(([a], [b]) => a - b)
    .map(([id, { leader, nodes: holders, reads, writes, bytes, behind }]) => {
      const { keyspace = 0, key = '' } = starts.get(id) ?? {};
      return [
        id,
        leader,
        holders.length,
        Math.round(reads),
        Math.round(writes),
        bytes,
        behind,
        keyspace,
        key,
        holders,
        loads.get(id) ?? [],
      ];
    });
}

/**
 * The leader of a range is the node that reports to be it in the highest term, because a former leader may not have
 * learned of the new one yet.
 */
function addReplica(
  sum: RangeSum,
  node: number,
  { id, role, term, applied }: NodeReport['ranges'][number],
  committed: ReadonlyMap<number, number>,
): void {
  sum.nodes.push(node);
  sum.behind = Math.max(sum.behind, (committed.get(id) ?? 0) - applied);
  if (role !== 'leader' || term <= sum.term) return;
  sum.leader = node;
  sum.term = term;
}

interface GatewaySpan {
  readonly figures: GatewayFigures;
  readonly durations: Buckets;
  /** Failed requests per second, by outcome. */
  readonly failures: Readonly<Record<string, number>>;
}

function gatewaySpan(before: GatewayReading | undefined, now: GatewayReading): GatewaySpan {
  const { url, counts } = now;
  const idle = { url, isUp: counts !== undefined, requestsPerSecond: 0, failuresPerSecond: 0 };
  const seconds = before === undefined ? 0 : (now.atMs - before.atMs) / 1000;
  const known = before?.counts;
  if (known === undefined || counts === undefined || counts.requests < known.requests || seconds <= 0)
    return { figures: idle, durations: [], failures: {} };
  const durations = since(known.durations, counts.durations);
  const failures = Object.fromEntries(
    Object.entries(counts.failures).map(([outcome, count]) => [
      outcome,
      Math.max(0, count - (known.failures[outcome] ?? 0)) / seconds,
    ]),
  );
  const msP99 = quantile(durations, 0.99, BUCKET_WIDTH.coarse);
  const figures = {
    ...idle,
    requestsPerSecond: (counts.requests - known.requests) / seconds,
    failuresPerSecond: Object.values(failures).reduce((sum, rate) => sum + rate, 0),
    ...(msP99 === null ? {} : { msP99 }),
  };
  return { figures, durations, failures };
}

function clusterSeries(
  nodes: readonly NodeFigures[],
  spans: readonly (NodeSpan | undefined)[],
  gateways: readonly GatewaySpan[],
): Record<string, number | null> {
  const known = spans.filter((span) => span !== undefined);
  const rates = nodes.flatMap(({ activity }) => activity ?? []);
  if (known.length === 0) return {};
  const perSecond = (of: (activity: NodeActivity) => number): number =>
    known.reduce((sum, { before, now, seconds }) => sum + (of(now) - of(before)) / seconds, 0);
  const failures = (outcome: string): number =>
    gateways.reduce((sum, gateway) => sum + (gateway.failures[outcome] ?? 0), 0);
  const http = together(gateways.map(({ durations }) => durations));
  return {
    reads: rates.reduce((sum, { readsPerSecond }) => sum + readsPerSecond, 0),
    writes: rates.reduce((sum, { writesPerSecond }) => sum + writesPerSecond, 0),
    ...quantiles('read', together(known.map(({ reads }) => reads))),
    ...quantiles('write', together(known.map(({ writes }) => writes))),
    ...quantiles('http', http, BUCKET_WIDTH.coarse),
    requests: gateways.reduce((sum, { figures }) => sum + figures.requestsPerSecond, 0),
    failedUnapplied: failures('not_applied'),
    failedUnknown: failures('unknown'),
    failedApplied: failures('applied'),
    flushed: perSecond(({ flushedBytes }) => flushedBytes),
    compacted: perSecond(({ compactedBytes }) => compactedBytes),
    stalled: Math.max(...rates.map(({ stalled }) => stalled)),
    watches: rates.reduce((sum, { watches }) => sum + watches, 0),
  };
}

function quantiles(name: string, buckets: Buckets, width?: number): Record<string, number | null> {
  return {
    [`${name}P50`]: quantile(buckets, 0.5, width),
    [`${name}P99`]: quantile(buckets, 0.99, width),
    [`${name}P999`]: quantile(buckets, 0.999, width),
  };
}

function seriesOfNode({ id, activity }: NodeFigures): Record<string, number | null> {
  if (activity === undefined) return {};
  const { cpuCores, residentBytes, syncMsP99, readsPerSecond, writesPerSecond } = activity;
  return {
    [nodeSeries(id, 'cpu')]: cpuCores,
    [nodeSeries(id, 'memory')]: residentBytes,
    [nodeSeries(id, 'syncP99')]: syncMsP99 ?? null,
    [nodeSeries(id, 'operations')]: readsPerSecond + writesPerSecond,
  };
}
