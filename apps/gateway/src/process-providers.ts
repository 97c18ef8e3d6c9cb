import { readFileSync } from 'node:fs';
import {
  Auditor,
  type ClusterConnection,
  createAccess,
  openCluster,
  SystemRecords,
  TenantMetrics,
  USAGE_WRITE_MS,
} from '@holdfast/access';
import { KeyspacePurger } from '@holdfast/control';
import { DynamoDb } from '@holdfast/dynamodb';
import { MetricsTokens, type Environment } from '@holdfast/service';
import { type Logger, type MetricSource, openSpanExport, createSampler } from '@holdfast/telemetry';
import type { OnApplicationShutdown, Provider } from '@nestjs/common';
import { ClusterCursorSecret } from './core/cursors/cursor-secret.ts';
import type { Settings } from './settings.ts';
import { RequestTraces } from './core/tracing/request-traces.ts';
import { DEPENDENCIES, type Dependencies } from './core/dependencies.ts';
import { QueueMetrics } from './core/queue-metrics.ts';
import { type WebhookOptions, Webhooks } from './core/webhooks/webhooks.ts';

export const { version: VERSION } = JSON.parse(
  readFileSync(new URL('../package.json', import.meta.url), 'utf8'),
) as {
  readonly version: string;
};

export interface ProcessOptions {
  /** The connection to the nodes, which the gateway closes at its end. Default: one over TCP, as the settings describe it. */
  readonly cluster?: ClusterConnection;
  /** The one that the settings were read from. Default: that of the process. */
  readonly environment?: Environment;
  /** Metrics of the server that the gateway runs in. */
  readonly metrics?: readonly MetricSource[];
}

const SPANS = Symbol('SpanExport');
const TRACES = Symbol('RequestTraces');
const CLUSTER = Symbol('ClusterConnection');
const ACCESS = Symbol('Access');

type Spans = Awaited<ReturnType<typeof openSpanExport>>;
type Access = ReturnType<typeof createAccess>;

/** What a gateway process runs beside its requests. It ends after the last response. */
class BackgroundWork implements OnApplicationShutdown {
  readonly purger: KeyspacePurger;
  readonly auditor: Auditor;
  readonly cursors: ClusterCursorSecret;
  readonly queueMetrics: QueueMetrics;
  readonly webhooks: Webhooks;
  readonly dynamoDb: DynamoDb;
  readonly #expiredItems: { close(): void };
  readonly #cluster: ClusterConnection;
  readonly #access: Access;
  readonly #closeOthers: () => Promise<void>;
  readonly #usageTimer: NodeJS.Timeout;

  /** @param closeOthers called last */
  constructor(
    cluster: ClusterConnection,
    access: Access,
    options: WebhookOptions,
    log: Logger,
    closeOthers: () => Promise<void>,
  ) {
    const { client, clock, random } = cluster;
    const { management } = access;
    this.#cluster = cluster;
    this.#access = access;
    this.#closeOthers = closeOthers;
    this.#usageTimer = setInterval(() => void management.usage.write(), USAGE_WRITE_MS);
    this.purger = new KeyspacePurger({
      keyspaces: client.keyspaceAdmin,
      indexes: client.indexes,
      schemas: client.schemas,
      clock,
      random,
      purged: (keyspace, keys) => log.info({ keyspace, keys }, 'all data of a deleted keyspace is removed'),
      failed(error) {
        const cause = error.code === 'HF_INTERNAL' ? { err: error } : { reason: error.message };
        log.warn(cause, 'deleted keyspaces wait for the next try');
      },
    });
    this.auditor = new Auditor({ client, keys: management, clock, log, process: cluster.name });
    this.cursors = new ClusterCursorSecret(new SystemRecords(client), management.secrets.keys);
    this.cursors.preload();
    this.queueMetrics = new QueueMetrics(client.coordination);
    this.webhooks = new Webhooks(
      { ...cluster, wrappingKeys: management.secrets.keys },
      options,
      this.queueMetrics,
      log,
    );
    management.secrets.start([management.dynamoDbCredentials, this.webhooks]);
    this.dynamoDb = new DynamoDb(client);
    this.#expiredItems = this.dynamoDb.sweepExpiredItems((err) =>
      log.warn({ err }, 'expired items of a table wait for the next try'),
    );
  }

  async onApplicationShutdown(): Promise<void> {
    clearInterval(this.#usageTimer);
    this.purger.close();
    this.cursors.close();
    this.#access.management.secrets.close();
    this.#expiredItems.close();
    this.#access.close();
    await Promise.all([this.#access.management.usage.write(), this.auditor.close(), this.webhooks.close()]);
    await this.#cluster.close();
    await this.#closeOthers();
  }
}

/** The providers of a gateway that runs with settings: its connection to the cluster, its authentication and its telemetry. */
export function listProcessProviders(settings: Settings, log: Logger, options: ProcessOptions): Provider[] {
  const { environment } = options;
  return [
    {
      provide: SPANS,
      useFactory: () =>
        openSpanExport({ service: 'holdfast-gateway', version: VERSION, environment: process.env, log }),
    },
    {
      provide: TRACES,
      inject: [SPANS],
      useFactory: (spans: Spans) =>
        new RequestTraces({
          spans,
          sampler: createSampler(process.env),
          slowMs: settings.slowRequestMs,
          log,
        }),
    },
    {
      provide: CLUSTER,
      inject: [SPANS, TRACES],
      useFactory: (spans: Spans, traces: RequestTraces) =>
        options.cluster ??
        openCluster(settings, {
          log,
          agent: `holdfast-gateway/${VERSION}`,
          trace: spans && traces.current,
          environment,
        }),
    },
    {
      provide: ACCESS,
      inject: [CLUSTER],
      useFactory: ({ client, clock }: ClusterConnection) =>
        createAccess(settings, client, clock, log, environment),
    },
    { provide: MetricsTokens, useFactory: () => new MetricsTokens(settings, log, environment) },
    {
      provide: BackgroundWork,
      inject: [CLUSTER, ACCESS, MetricsTokens, SPANS],
      useFactory: (cluster: ClusterConnection, access: Access, metricsTokens: MetricsTokens, spans: Spans) =>
        new BackgroundWork(cluster, access, settings, log, async () => {
          metricsTokens.close();
          await spans?.close();
        }),
    },
    {
      provide: DEPENDENCIES,
      inject: [CLUSTER, ACCESS, BackgroundWork, MetricsTokens, TRACES, SPANS],
      useFactory: (
        { client, metrics }: ClusterConnection,
        { authenticator, management, owners, jwts }: Access,
        { purger, auditor, cursors, queueMetrics, webhooks, dynamoDb }: BackgroundWork,
        metricsTokens: MetricsTokens,
        traces: RequestTraces,
        spans: Spans,
      ): Dependencies => ({
        client,
        log,
        authenticator,
        management,
        owners,
        jwts,
        purger,
        auditor,
        cursors,
        queueMetrics,
        webhooks,
        dynamoDb,
        metricsTokens,
        traces,
        slowQueryMs: settings.slowRequestMs,
        metrics: [
          ...metrics,
          auditor,
          webhooks,
          ...(options.metrics ?? []),
          new TenantMetrics(management.accounts),
          ...(spans ? [spans] : []),
        ],
      }),
    },
  ];
}
