import { text as readText } from 'node:stream/consumers';
import { isOpenEnded } from '@holdfast/http';
import {
  type GatewayReport,
  type KeyHeat,
  keyHeatSchema,
  type NodeActivity,
  nodeActivitySchema,
  type NodeReport,
  openText,
  viewCluster,
} from '@holdfast/service';
import { type ErrorCode, ERRORS } from '@holdfast/wire';
import type { NodeTargets } from '../cluster/node-targets.ts';
import type { ProcessMetrics } from '../health/process-monitor.ts';
import type { GatewayConnections } from './gateway-connections.ts';
import { toBuckets, readMetrics, type Sample } from './metrics-reader.ts';
import type { Buckets } from './quantile.ts';

/** The state of one node at one time. */
export interface NodeReading {
  readonly id: number;
  /** Monotonic time, for the computation of rates. */
  readonly atMs: number;
  /** Undefined when the node did not respond in time. */
  readonly report?: NodeReport | undefined;
  /** Undefined when the node did not respond, or its response cannot be read. */
  readonly activity?: NodeActivity | undefined;
}

export interface GatewayReading {
  readonly url: string;
  readonly atMs: number;
  readonly report?: GatewayReport;
  /** The requests to each webhook, by its keyspace and queue. */
  readonly webhooks?: ReadonlyMap<string, WebhookRequests>;
  readonly counts?:
    | {
        readonly requests: number;
        /** Failed requests by outcome. */
        readonly failures: Readonly<Record<string, number>>;
        readonly durations: Buckets;
      }
    | undefined;
}

interface WebhookRequests {
  delivered: number;
  undelivered: number;
}

export interface ClusterReading {
  readonly nodes: readonly NodeReading[];
  readonly gateways: readonly GatewayReading[];
}

/** Provides readings of a cluster. */
export interface ClusterSource {
  /** Never rejects. Processes that do not respond are omitted or have no report. */
  read(): Promise<ClusterReading>;
  /** The sampled keys of the last window of a node; undefined when there are none. */
  keyHeat(node: number): Promise<KeyHeat | undefined>;
}

/** A process without a report after this time counts as down, in milliseconds. */
const REPORT_MS_MAX = 1000;

const REQUESTS = 'http_server_request_duration_seconds';

interface HttpSourceOptions {
  readonly nodes: NodeTargets;
  /** Addresses of gateways. */
  readonly gateways: readonly string[];
  readonly connections: GatewayConnections;
  /** The current tokens that nodes accept from clients. Each node encrypts the sampled keys with one of them. */
  readonly tokens: () => readonly string[];
  /** The token that gateways and nodes require for their metrics. */
  readonly metricsToken?: () => string | undefined;
  /** Sent to gateways in place of that token, because they hide the names of webhooks from anonymous readers. */
  readonly rootKey?: string | undefined;
}

/** Reads the state of the processes of a cluster over HTTP. */
export class HttpClusterSource implements ClusterSource {
  readonly #options: HttpSourceOptions;

  constructor(options: HttpSourceOptions) {
    this.#options = options;
  }

  async read(): Promise<ClusterReading> {
    const { gateways } = this.#options;
    const nodes = this.#options.nodes.list;
    const [view, activities, counted] = await Promise.all([
      viewCluster(nodes, REPORT_MS_MAX),
      Promise.all(nodes.map(({ url }) => this.#activity(url))),
      Promise.all(gateways.map((url) => this.#gateway(url))),
    ]);
    const readings = view.nodes.map(({ id, report }, i) => ({ id, report, ...activities[i]! }));
    return { nodes: readings, gateways: counted };
  }

  /** The metrics of the nodes and gateways that respond. Never rejects. */
  async readProcesses(): Promise<readonly ProcessMetrics[]> {
    const { nodes, gateways, metricsToken } = this.#options;
    const targets = [
      ...nodes.list.map(({ id, url }) => ({ url, name: `node ${id}`, node: id })),
      ...gateways.map((url) => ({ url, name: nameGateway(url), isShared: true })),
    ];
    const responses = targets.map(async ({ url, ...process }) => {
      // On one connection, a load balancer would always choose the same gateway.
      const response = await this.#requestMetrics(url, metricsToken?.(), { connection: 'close' });
      if (response?.status === 200) return [{ ...process, text: response.text }];
      return response?.status === 401 ? [{ ...process, text: undefined }] : [];
    });
    return (await Promise.all(responses)).flat();
  }

  async keyHeat(node: number): Promise<KeyHeat | undefined> {
    const { nodes, tokens } = this.#options;
    const url = nodes.list.find(({ id }) => id === node)?.url;
    const answer = await this.#sendRequest(`${url}/key-heat`, (response) => response.json());
    if (answer === undefined) return undefined;
    const { sealed } = answer as { readonly sealed?: unknown };
    if (typeof sealed !== 'string') return keyHeatSchema.safeParse(answer).data;
    const text = tokens()
      .map((token) => openText(sealed, token))
      .find((opened) => opened !== undefined);
    return text === undefined ? undefined : keyHeatSchema.safeParse(JSON.parse(text)).data;
  }

  async #activity(url: string): Promise<Pick<NodeReading, 'atMs' | 'activity'>> {
    const answer = await this.#sendRequest(`${url}/activity`, (response) => response.json());
    return { atMs: performance.now(), activity: nodeActivitySchema.safeParse(answer).data };
  }

  async #gateway(url: string): Promise<GatewayReading> {
    const { metricsToken, rootKey } = this.#options;
    const response = await this.#requestMetrics(url, metricsToken?.() ?? rootKey);
    const atMs = performance.now();
    if (response?.status !== 200) return { url, atMs };
    const metrics = readMetrics(response.text);
    const samples = (name: string) => metrics.get(name) ?? [];
    return {
      url,
      atMs,
      report: {
        clockOffsetMs: 1000 * (samples('holdfast_client_clock_offset_seconds').at(0)?.value ?? 0),
        relayed: samples('holdfast_client_link_relayed').flatMap(({ labels, value }) =>
          value === 1 ? [Number(labels['peer'])] : [],
        ),
      },
      webhooks: collectWebhooks(samples('holdfast_webhook_requests_total')),
      counts: {
        requests: samples(`${REQUESTS}_count`).reduce((sum, { value }) => sum + value, 0),
        failures: collectFailures(samples('holdfast_http_problems_total')),
        durations: toBuckets(metrics, REQUESTS, ({ http_route: route = '' }) => !isOpenEnded(route)),
      },
    };
  }

  async #requestMetrics(
    url: string,
    token: string | undefined,
    others: Readonly<Record<string, string>> = {},
  ): Promise<{ readonly status: number | undefined; readonly text: string } | undefined> {
    try {
      const signal = AbortSignal.timeout(REPORT_MS_MAX);
      const headers = token === undefined ? others : { ...others, authorization: `Bearer ${token}` };
      const response = await this.#options.connections.send(`${url}/metrics`, { headers, signal });
      return { status: response.statusCode, text: await readText(response) };
    } catch {
      // The console shows the process as down.
      return undefined;
    }
  }

  async #sendRequest<T>(url: string, read: (response: Response) => Promise<T>): Promise<T | undefined> {
    try {
      const response = await fetch(url, { signal: AbortSignal.timeout(REPORT_MS_MAX) });
      if (response.ok) return await read(response);
      await response.arrayBuffer();
    } catch {
      // A process that does not respond is not an error; the console shows it.
    }
    return undefined;
  }
}

/** The `process` of the findings about a gateway. */
export function nameGateway(url: string): string {
  return `gateway ${new URL(url).host}`;
}

function collectWebhooks(requests: readonly Sample[]): ReadonlyMap<string, WebhookRequests> {
  const webhooks = new Map<string, WebhookRequests>();
  for (const { labels, value } of requests) {
    const id = `${labels['keyspace']}/${labels['queue']}`;
    const counts = webhooks.get(id) ?? { delivered: 0, undelivered: 0 };
    counts[labels['outcome'] === 'delivered' ? 'delivered' : 'undelivered'] += value;
    webhooks.set(id, counts);
  }
  return webhooks;
}

/** Problems that the caller has not caused, by their outcome. */
function collectFailures(problems: readonly Sample[]): Readonly<Record<string, number>> {
  const failures: Record<string, number> = { applied: 0, not_applied: 0, unknown: 0 };
  for (const { labels, value } of problems) {
    const { code = '', outcome = '' } = labels;
    const status = ERRORS[code as ErrorCode]?.status ?? 500;
    if (status === 429 || status >= 500) failures[outcome] = (failures[outcome] ?? 0) + value;
  }
  return failures;
}
