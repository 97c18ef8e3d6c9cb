import { once } from 'node:events';
import { findFaults, findGatewayFaults, type KeyHeat } from '@holdfast/service';
import type { MetricSource, MetricsText } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { type Backlog, BACKLOG_WARNING_MS_DEFAULT } from '../health/backlog-findings.ts';
import type { BackupMonitor } from '../health/backup-monitor.ts';
import { HEALTH_METRICS } from '../health/health-metrics.ts';
import { judgeHealth } from '../health/health-verdict.ts';
import { METRICS_INTERVAL_MS, type ProcessMonitor } from '../health/process-monitor.ts';
import type { Verdict } from '../health/verdict.ts';
import { eventsBetween, type EventView } from './cluster-events.ts';
import { figuresBetween } from './cluster-figures.ts';
import { type ClusterReading, type ClusterSource, nameGateway } from './cluster-reading.ts';
import { HeatHistory } from './heat-history.ts';
import { parseTreeKey } from './heatmap.ts';
import { History, rounded } from './history.ts';
import { computeKeyspaceLoads } from './keyspace-loads.ts';
import type { ClusterEvent, ClusterState, RangeRow } from './messages.ts';
import type { PassOptions, QueueMonitor } from './queue-monitor.ts';
import { WebhookFailures } from './webhook-failures.ts';

const POLL_INTERVAL_MS = 1000;
/**
 * Intervals between requests for sampled keys: two requests per window of a node. While no page is open, the cluster is read only
 * that often, because a reading takes more processor time than everything else in an idle cluster.
 */
const SLOW_INTERVALS = 5;
const EVENTS_MAX = 500;
const MINUTE_MS = 60_000;
/** How often queues and backups are read for an open page, and for the metrics, in milliseconds. Each reading wakes their ranges. */
const SURVEY_MS = { page: 5000, metrics: MINUTE_MS };
/** They are read for so long after the last scrape, in milliseconds. */
const SCRAPED_MS = 10 * MINUTE_MS;
/** The longest wait of a check for them, in milliseconds. */
const CHECK_MS_MAX = 2500;

/** The result of one reading. */
export interface PollResult {
  readonly state: ClusterState;
  readonly ranges: readonly RangeRow[];
  readonly events: readonly ClusterEvent[];
  readonly hasNewHeat: boolean;
}

export interface BacklogOptions {
  /** Without it, the cluster counts as having no queues. */
  readonly queues?: Pick<QueueMonitor, 'step' | 'refresh' | 'survey'>;
  /** Without it, nothing counts as wrong with backups. */
  readonly backups?: Pick<BackupMonitor, 'step' | 'state'>;
  /** Without it, nothing counts as wrong in the metrics of the processes. */
  readonly processes?: Pick<ProcessMonitor, 'step' | 'findings'>;
  /** Work that has waited for longer is reported, in milliseconds. */
  readonly warningMs: number;
}

/** Reads the state of a cluster periodically and keeps a history, which is also available to pages opened later. */
export class Collector implements MetricSource {
  readonly history = new History();
  readonly heat = new HeatHistory();
  readonly #source: ClusterSource;
  readonly #now: () => number;
  readonly #backlog: BacklogOptions;
  readonly #webhooks = new WebhookFailures();
  readonly #listeners = new Set<(poll: PollResult) => void>();
  /** Each ends a check that waits for a reading, which would delay the shutdown of the server. */
  readonly #checks = new Set<() => void>();
  readonly #starts = new Map<number, { readonly keyspace: number; readonly key: string }>();
  /** For each node, the latest window of sampled keys that is in the history. */
  readonly #windows = new Map<number, number>();
  #loads = computeKeyspaceLoads([]);
  #events: readonly ClusterEvent[] = [];
  #eventId = 0;
  #reading: ClusterReading | undefined;
  #view: EventView | undefined;
  #latest: PollResult | undefined;
  #scrapedAtMs = Number.NEGATIVE_INFINITY;
  #ticks = 0;
  /** Intervals since the last reading that had none. */
  #skipped = 0;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(
    source: ClusterSource,
    now: () => number = Date.now,
    backlog: BacklogOptions = { warningMs: BACKLOG_WARNING_MS_DEFAULT },
  ) {
    this.#backlog = backlog;
    this.#source = source;
    this.#now = now;
  }

  /** Undefined before the first reading. */
  get latest(): PollResult | undefined {
    return this.#latest;
  }

  /** Work that has waited for longer is reported, in milliseconds. */
  get backlogWarningMs(): number {
    return this.#backlog.warningMs;
  }

  /** The latest events, oldest first. */
  get events(): readonly ClusterEvent[] {
    return this.#events;
  }

  start(): void {
    if (this.#isClosed) return;
    this.#timer = setTimeout(
      () => void this.tick().finally(() => this.start()),
      POLL_INTERVAL_MS - (this.#now() % POLL_INTERVAL_MS),
    );
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#listeners.clear();
    for (const cancel of this.#checks) cancel();
  }

  /** Calls the listener after each reading until the returned function is called. */
  listen(listener: (poll: PollResult) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The verdict of the next reading, with queues, backups and metrics as they are now. @throws HoldfastError HF_UNAVAILABLE after `close` */
  async check(): Promise<Verdict> {
    const signal = AbortSignal.timeout(CHECK_MS_MAX);
    const { queues, backups, processes } = this.#backlog;
    // The last reading can be too old to tell whether a feed or a schedule needs attention.
    const options = { intervalMs: 0, producerLagMs: this.#backlog.warningMs };
    await Promise.race([
      Promise.all([queues?.refresh(options, signal), backups?.step(0), processes?.step(0)]),
      once(signal, 'abort'),
    ]);
    const { promise, resolve, reject } = Promise.withResolvers<PollResult>();
    const cancel = (): void => reject(new HoldfastError('HF_UNAVAILABLE'));
    if (this.#isClosed) cancel();
    this.#checks.add(cancel);
    const stop = this.listen(resolve);
    try {
      return (await promise).state.verdict;
    } finally {
      stop();
      this.#checks.delete(cancel);
    }
  }

  addTo(metrics: MetricsText): void {
    this.#scrapedAtMs = this.#now();
    if (this.#latest === undefined) return;
    const { verdict, atMs } = this.#latest.state;
    metrics.add(HEALTH_METRICS, { ...verdict, ageMs: this.#scrapedAtMs - atMs });
  }

  /** Ends an interval of one second, with a reading if one is due. */
  async tick(): Promise<void> {
    if (this.#listeners.size > 0) this.#survey(SURVEY_MS.page);
    else if (this.#now() - this.#scrapedAtMs < SCRAPED_MS) this.#survey(SURVEY_MS.metrics);
    if (this.#listeners.size > 0 || this.#ticks % SLOW_INTERVALS === 0) return this.poll();
    this.#ticks++;
    this.#skipped++;
  }

  /** Reads the cluster once. */
  async poll(): Promise<void> {
    const reading = await this.#source.read();
    const hasNewHeat = this.#ticks++ % SLOW_INTERVALS === 0 && (await this.#readHeat(reading));
    const atMs = this.#now();
    const { nodes, gateways, ranges, series } = figuresBetween(
      this.#reading,
      reading,
      this.#starts,
      this.#loads,
    );
    // Rates and quantiles are those of the whole time since the last reading.
    for (let back = this.#skipped; back >= 0; back--)
      this.history.record(atMs - back * POLL_INTERVAL_MS, series);
    this.#skipped = 0;
    const view = { nodes, gateways, ranges };
    const events = this.#note(atMs, view);
    const unknownOutcomes = Math.round(
      this.history.mean('failedUnknown', atMs - MINUTE_MS, atMs) * (MINUTE_MS / 1000),
    );
    const latest = Object.fromEntries(
      Object.entries(series)
        .filter(([name]) => !name.includes('/'))
        .map(([name, value]) => [name, value === null ? null : rounded(value)]),
    );
    const faults = [
      ...findFaults(reading.nodes),
      ...reading.gateways.flatMap(({ url, report }) =>
        report === undefined
          ? []
          : Array.from(findGatewayFaults(`the gateway ${url}`, report), (fault) => ({
              ...fault,
              process: nameGateway(url),
            })),
      ),
    ];
    const backlog = this.#readBacklog(reading, atMs);
    const reports = reading.nodes.flatMap(({ report }) => report ?? []);
    const backups =
      this.#backlog.backups === undefined ? { stoppedSchedules: [] } : this.#backlog.backups.state;
    const lasting = this.#backlog.processes?.findings ?? [];
    const verdict = judgeHealth({
      ...view,
      atMs,
      reports,
      unknownOutcomes,
      faults,
      backlog,
      backups,
      lasting,
    });
    this.#reading = reading;
    this.#view = view;
    const state = { atMs, verdict, nodes, gateways, latest, backlogWarningMs: backlog.warningMs };
    this.#latest = { state, ranges, events, hasNewHeat };
    for (const listener of this.#listeners) listener(this.#latest);
  }

  /** It must not delay the reading of the nodes. */
  #survey(intervalMs: number): void {
    const { queues, backups, processes, warningMs } = this.#backlog;
    const isTroubled = findProducers(this.#reading?.nodes ?? []).some(
      ({ kind, failed, paused = 0, lagMs }) => kind !== 'log' && (failed + paused > 0 || lagMs > warningMs),
    );
    const options: PassOptions = { intervalMs, producerLagMs: isTroubled ? warningMs : undefined };
    void queues?.step(options);
    void backups?.step(intervalMs);
    void processes?.step(METRICS_INTERVAL_MS);
  }

  #readBacklog({ nodes, gateways }: ClusterReading, atMs: number): Backlog {
    this.#webhooks.record(this.#reading?.gateways ?? [], gateways, atMs);
    return {
      ...(this.#backlog.queues?.survey ?? { queues: [], troubled: [], isComplete: true }),
      producers: findProducers(nodes),
      webhookFailuresMs: this.#webhooks.durationsMs,
      warningMs: this.#backlog.warningMs,
    };
  }

  #note(atMs: number, view: EventView): readonly ClusterEvent[] {
    const found = this.#view === undefined ? [] : eventsBetween(this.#view, view);
    const events = found.map((event) => ({ ...event, id: ++this.#eventId, atMs }));
    if (events.length > 0) this.#events = [...this.#events, ...events].slice(-EVENTS_MAX);
    return events;
  }

  async #readHeat({ nodes }: ClusterReading): Promise<boolean> {
    const alive = nodes.filter(({ report }) => report !== undefined);
    const heats = await Promise.all(
      alive.map(async ({ id }) => ({ id, heat: await this.#source.keyHeat(id) })),
    );
    this.#loads = computeKeyspaceLoads(heats.flatMap(({ heat }) => heat ?? []));
    let isNew = false;
    for (const { id, heat } of heats) {
      if (heat === undefined || heat.window === 0 || heat.window === this.#windows.get(id)) continue;
      this.#windows.set(id, heat.window);
      this.heat.add(this.#now(), heat);
      this.#learnStarts(heat);
      isNew = true;
    }
    return isNew;
  }

  #learnStarts({ ranges }: KeyHeat): void {
    for (const { id, start } of ranges) {
      this.#starts.set(id, parseTreeKey(Buffer.from(start, 'base64url').toString('latin1')));
    }
  }
}

/** While the leader of `meta` changes, two nodes can report producers. */
function findProducers(nodes: ClusterReading['nodes']): Backlog['producers'] {
  return nodes.map(({ activity }) => activity?.producers ?? []).find((one) => one.length > 0) ?? [];
}
