/** The messages from the admin app to the console page. Types only, because the page imports this file too. */
import type { PlanStep } from '@holdfast/client';
import type { Level, Verdict } from '../health/verdict.ts';

/** The state of a node. Figures that the node does not report are absent. */
export interface NodeFigures {
  readonly id: number;
  readonly state: 'opened' | 'serving' | 'draining' | 'expelled' | 'stopped' | 'failed' | 'down';
  /** Whether the node serves requests and has a leader for every range. */
  readonly ready: boolean;
  /** Why it is not ready, and what to do. */
  readonly reason?: string;
  readonly address?: string;
  readonly version?: string;
  readonly uptimeSeconds?: number;
  /** Number of ranges that it leads, and of those with a replica on it. */
  readonly leads: number;
  readonly replicas: number;
  /** Committed entries that are not yet applied here, in the range with the most of them. */
  readonly entriesBehind: number;
  readonly isClockAgreed: boolean;
  /** What the other nodes find; absent: it is alive. The replicas of a dead node are replaced after some minutes. */
  readonly verdict?: 'suspect' | 'dead';
  readonly activity?: NodeRates;
}

/** The activity of a node. Rates are those of the last second. */
export interface NodeRates {
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** Processor cores in use by all threads together. */
  readonly cpuCores: number;
  readonly residentBytes: number;
  readonly disk?: { readonly totalBytes: number; readonly freeBytes: number };
  readonly isShortOfSpace: boolean;
  readonly tableBytes: number;
  readonly logBytes: number;
  /** Duration of a log sync, from the first entry to the end; absent when nothing was written. */
  readonly syncMsP50?: number;
  readonly syncMsP99?: number;
  /** Share of time in which writes waited for flushes and compaction, from 0 to 1. */
  readonly stalled: number;
  readonly watches: number;
}

export interface GatewayFigures {
  readonly url: string;
  readonly isUp: boolean;
  readonly requestsPerSecond: number;
  /** Failed requests, except for errors of the caller. */
  readonly failuresPerSecond: number;
  readonly msP99?: number;
}

export interface ClusterState {
  readonly atMs: number;
  readonly verdict: Verdict;
  readonly nodes: readonly NodeFigures[];
  readonly gateways: readonly GatewayFigures[];
  /** The latest value of each series; null without data. */
  readonly latest: Readonly<Record<string, number | null>>;
  /** The verdict reports messages that have waited for longer, in milliseconds. */
  readonly backlogWarningMs: number;
}

/** The state of a range. A tuple, because there can be thousands. */
export type RangeRow = readonly [
  id: number,
  /** 0 = unknown. */
  leader: number,
  /** Number of responding nodes with a replica. */
  replicas: number,
  readsPerSecond: number,
  writesPerSecond: number,
  bytes: number,
  /** Entries that the slowest replica still has to apply. */
  entriesBehind: number,
  /** The first key of the range; 0 and '' while unknown. */
  startKeyspace: number,
  /** Null when the caller may not read it. */
  startKey: string | null,
  /** The responding nodes with a replica. */
  nodes: readonly number[],
  /** The busiest keyspace first. */
  loads: readonly KeyspaceLoad[],
];

/** The part of the load of a range that is for one keyspace, estimated from ten seconds of sampled keys. */
export type KeyspaceLoad = readonly [keyspace: number, readsPerSecond: number, writesPerSecond: number];

/** An event in the cluster. */
export interface ClusterEvent {
  readonly id: number;
  readonly atMs: number;
  readonly level: Level;
  readonly text: string;
}

/** Values at regular intervals: `values[i]` is for `[fromMs + i * stepMs, fromMs + (i + 1) * stepMs)`. */
export interface SeriesWindow {
  readonly fromMs: number;
  readonly stepMs: number;
  readonly series: Readonly<Record<string, readonly (number | null)[]>>;
}

/** The events of `GET /v1/dashboard/stream` by name. */
export interface StreamEvents {
  /** The first event, sent again when the whole window changes. */
  readonly history: SeriesWindow;
  /** One or more further steps. */
  readonly more: SeriesWindow;
  readonly state: ClusterState;
  readonly ranges: readonly RangeRow[];
  /** First the past events, then each new one. */
  readonly events: readonly ClusterEvent[];
  /** The heatmap has new keys. */
  readonly heat: { readonly atMs: number };
}

/** A row of the heatmap: an interval of keys. */
export interface HeatRow {
  readonly keyspace: number;
  /** The first and last sampled key of the row; equal for a single key. */
  readonly first: string;
  readonly last: string;
  /** These two are then no keys, but objects of the keyspace, such as `queue mails`, or parts of the cluster, such as `(leases)`. */
  readonly isInternal?: true;
}

/** `GET /v1/dashboard/heatmap`. */
export interface Heatmap {
  readonly fromMs: number;
  readonly stepMs: number;
  readonly columns: number;
  readonly rows: readonly HeatRow[];
  /** Operations per second: `cells[row * columns + column]`. */
  readonly cells: readonly number[];
}

/** `GET /v1/dashboard/caller`. The page uses it to hide actions; every route checks the rights again. */
export interface CallerRights {
  readonly id: string;
  readonly tenant: string;
  readonly grants: readonly {
    readonly role: 'monitor' | 'read' | 'write' | 'admin';
    /** A name, or a prefix followed by `*`. */
    readonly keyspace: string;
    /** The grant covers only some keys. */
    readonly hasPrefix: boolean;
  }[];
}

/** `GET /v1/dashboard/coordination`. */
export interface NamedPage<T> {
  readonly items: readonly T[];
  /** The parameter `after` of the next page; absent on the last one. */
  readonly next?: string | undefined;
}

/** What every item of such a page has, beside its state. */
export interface Listed {
  readonly keyspace: string;
  readonly name: string;
}

/** Messages per second between the last two measurements of a queue; absent before the second one. */
export interface QueueRates {
  readonly enqueuedPerSecond?: number | undefined;
  /** Acknowledged, cancelled, purged or discarded. */
  readonly finishedPerSecond?: number | undefined;
}

export interface QueueFigures extends QueueRates {
  readonly name: string;
  readonly ready: number;
  readonly delayed: number;
  readonly blocked: number;
  readonly inFlight: number;
  readonly dead: number;
  /** Of the oldest ready message; absent if none is ready. */
  readonly oldestAgeMs?: number | undefined;
}

export interface ListedQueue extends QueueFigures {
  readonly keyspace: string;
}

/** `GET /v1/dashboard/queues`. */
export interface QueueList {
  /** The first ones: those with a backlog, then those with dead letters, then by keyspace and name. */
  readonly queues: readonly ListedQueue[];
  /** The number of matching queues. */
  readonly total: number;
  /** Whether all queues of the cluster have been measured. */
  readonly isComplete: boolean;
}

/** `GET /v1/slow-queries` of a gateway. */
export interface SlowQueryList {
  readonly threshold_ms: number;
  readonly queries: readonly {
    readonly query: string;
    readonly count: number;
    readonly total_ms: number;
    readonly max_ms: number;
    readonly last_at: string;
    readonly last_error?: string;
    readonly plan?: PlanStep;
  }[];
}

/** An element of `GET /v1/dashboard/slow-queries`. */
export type GatewaySlowQueries =
  | { readonly url: string; readonly log: SlowQueryList }
  | { readonly url: string; readonly failure: string };
