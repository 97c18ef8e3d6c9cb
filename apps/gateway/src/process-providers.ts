import { readFileSync } from 'node:fs';
import {
  Auditor,
  type ClusterConnection,
  createAccess,
  openCluster,
  SystemRecords,
  TenantMetrics,
} from '@holdfast/access';
import { KeyspacePurger } from '@holdfast/control';
import { DynamoDb } from '@holdfast/dynamodb';
import { MetricsTokens, type Environment } from '@holdfast/service';
import { type Logger, type MetricSource, openSpanExport, createSampler } from '@holdfast/telemetry';
import type { Provider } from '@nestjs/common';
import { ClusterReset } from './core/cluster-reset.ts';
import { ClusterCursorSecret } from './core/cursors/cursor-secret.ts';
import { provideService } from './provide-service.ts';
import type { Settings } from './settings.ts';
import { RequestTraces } from './core/tracing/request-traces.ts';
import { DEPENDENCIES, type Dependencies } from './core/dependencies.ts';
import { QueueMetrics } from './core/queue-metrics.ts';
import { Webhooks } from './core/webhooks.ts';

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
const QUEUE_METRICS = Symbol('QueueMetrics');

type Spans = Awaited<ReturnType<typeof openSpanExport>>;
type Access = ReturnType<typeof createAccess>;

/** The providers of a gateway that runs with settings: its connection to the cluster, its authentication and its telemetry. */
export function listProcessProviders(settings: Settings, log: Logger, options: ProcessOptions): Provider[] {
  const { environment } = options;
  return [
    ...provideService({
      provide: SPANS,
      useFactory: () =>
        openSpanExport({ service: 'holdfast-gateway', version: VERSION, environment: process.env, log }),
    }),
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
    ...provideService({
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
    }),
    ...provideService({
      provide: ACCESS,
      inject: [CLUSTER],
      useFactory: ({ client, clock }: ClusterConnection) =>
        createAccess(settings, client, clock, log, environment),
    }),
    ...provideService({
      provide: MetricsTokens,
      useFactory: () => new MetricsTokens(settings, log, environment),
    }),
    ...listServiceProviders(settings, log),
    {
      provide: DEPENDENCIES,
      inject: [
        CLUSTER,
        ACCESS,
        KeyspacePurger,
        Auditor,
        ClusterCursorSecret,
        QUEUE_METRICS,
        Webhooks,
        DynamoDb,
        MetricsTokens,
        TRACES,
        SPANS,
      ],
      useFactory: (
        { client, metrics }: ClusterConnection,
        { authenticator, management, owners, jwts }: Access,
        purger: KeyspacePurger,
        auditor: Auditor,
        cursors: ClusterCursorSecret,
        queueMetrics: QueueMetrics,
        webhooks: Webhooks,
        dynamoDb: DynamoDb,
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
        isProduction: settings.env === 'production',
        reset: settings.allowReset ? new ClusterReset(client, webhooks) : undefined,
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

/** The services that a gateway runs beside its requests. */
function listServiceProviders(settings: Settings, log: Logger): Provider[] {
  return [
    ...provideService({
      provide: KeyspacePurger,
      inject: [CLUSTER],
      useFactory: ({ client, clock, random }: ClusterConnection) =>
        new KeyspacePurger({
          keyspaces: client.keyspaceAdmin,
          indexes: client.indexes,
          schemas: client.schemas,
          clock,
          random,
          purged: (keyspace, keys) =>
            log.info({ keyspace, keys }, 'all data of a deleted keyspace is removed'),
          failed(error) {
            const cause = error.code === 'HF_INTERNAL' ? { err: error } : { reason: error.message };
            log.warn(cause, 'deleted keyspaces wait for the next try');
          },
        }),
    }),
    ...provideService({
      provide: Auditor,
      inject: [CLUSTER, ACCESS],
      useFactory: ({ client, clock, name }: ClusterConnection, { management }: Access) =>
        new Auditor({ client, keys: management, clock, log, process: name }),
    }),
    ...provideService({
      provide: Symbol('UsageWriter'),
      inject: [CLUSTER, ACCESS],
      useFactory: ({ clock }: ClusterConnection, { management }: Access) =>
        management.usage.writePeriodically(clock),
    }),
    ...provideService({
      provide: ClusterCursorSecret,
      inject: [CLUSTER, ACCESS],
      useFactory({ client }: ClusterConnection, { management }: Access) {
        const cursors = new ClusterCursorSecret(new SystemRecords(client), management.secrets.keys);
        cursors.preload();
        return cursors;
      },
    }),
    {
      provide: QUEUE_METRICS,
      inject: [CLUSTER],
      useFactory: ({ client }: ClusterConnection) => new QueueMetrics(client.coordination),
    },
    ...provideService({
      provide: Webhooks,
      inject: [CLUSTER, ACCESS, QUEUE_METRICS],
      useFactory: (cluster: ClusterConnection, { management, owners }: Access, queueMetrics: QueueMetrics) =>
        new Webhooks(
          { ...cluster, owners, wrappingKeys: management.secrets.keys },
          settings,
          queueMetrics,
          log,
        ),
    }),
    ...provideService({
      provide: Symbol('WrappedSecrets'),
      inject: [ACCESS, Webhooks],
      useFactory({ management: { secrets, dynamoDbCredentials } }: Access, webhooks: Webhooks) {
        secrets.start([dynamoDbCredentials, webhooks]);
        return secrets;
      },
    }),
    {
      provide: DynamoDb,
      inject: [CLUSTER],
      useFactory: ({ client }: ClusterConnection) => new DynamoDb(client),
    },
    ...provideService({
      provide: Symbol('TtlSweeper'),
      inject: [DynamoDb],
      useFactory: (dynamoDb: DynamoDb) =>
        dynamoDb.sweepExpiredItems((err) =>
          log.warn({ err }, 'expired items of a table wait for the next try'),
        ),
    }),
  ];
}
