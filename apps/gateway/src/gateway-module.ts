import { type AccessManagement, Auditor, RightsGuard } from '@holdfast/access';
import type { Cluster } from '@holdfast/client';
import { ProblemFilter, provideGlobally, SchemaPipe } from '@holdfast/http';
import { SystemClock } from '@holdfast/io-node';
import type { Logger, MetricSource } from '@holdfast/telemetry';
import { type DynamicModule, Module, type Type } from '@nestjs/common';
import { APP_FILTER, APP_GUARD, APP_PIPE } from '@nestjs/core';
import { AccessModule } from './access/access-module.ts';
import { AuditModule } from './audit/audit-module.ts';
import { ClusterModule } from './cluster/cluster-module.ts';
import { Waits } from './coordination/waits.ts';
import type { CursorSecret } from './cursors/cursor-secret.ts';
import { LongWork } from './exchange/long-work.ts';
import { IndexModule } from './indexes/index-module.ts';
import { type KeyspaceManagement, KeyspaceModule } from './keyspaces/keyspace-module.ts';
import { QueueMetrics } from './queues/queue-metrics.ts';
import { Readiness } from './readiness.ts';
import { COORDINATION_MODULES, RESOURCE_MODULES } from './resource-modules.ts';
import { errorAtRoute } from './routing-error.ts';
import { SlowQueryLog } from './slow-queries/slow-query-log.ts';
import { SlowQueryModule } from './slow-queries/slow-query-module.ts';
import { StatementModule } from './statements/statement-module.ts';
import type { StoreClient } from './store-client.ts';
import {
  API_KEY_RING,
  API_KEY_STORE,
  CLIENT,
  CLOCK,
  CLUSTER,
  COORDINATION,
  CURSOR_SECRET,
  INDEXES,
  JWTS,
  KEYSPACE_PURGER,
  KEYSPACES,
  METRIC_SOURCES,
  STATEMENTS,
  TEMPORARY_TOKENS,
  USAGE_STORE,
} from './tokens.ts';

export interface GatewayParts {
  readonly client: StoreClient;
  readonly readiness: Readiness;
  readonly cursors: CursorSecret;
  readonly longWork: LongWork;
  readonly metrics: readonly MetricSource[];
  readonly log: Logger;
  readonly management?: AccessManagement | undefined;
  readonly keyspaces?: KeyspaceManagement | undefined;
  readonly cluster?: Cluster | undefined;
  readonly auditor?: Auditor | undefined;
}

/** The root module: the resources, the objects that they inject, and the guard, pipe and filter of all routes. */
@Module({
  providers: [
    { provide: APP_GUARD, useClass: RightsGuard },
    { provide: APP_PIPE, useClass: SchemaPipe },
  ],
})
export class GatewayModule {
  static forRoot(parts: GatewayParts): DynamicModule {
    const { management, keyspaces, cluster } = parts;
    const { coordination } = parts.client;
    const queueMetrics = new QueueMetrics(coordination);
    const slowQueries =
      keyspaces && new SlowQueryLog(keyspaces.statements, new SystemClock(), keyspaces.slowQueryMs ?? 0);
    // Gateways of tests and benchmarks run without some resources.
    const omitted = new Set<Type>([
      ...(management === undefined ? [AccessModule] : []),
      ...(keyspaces === undefined ? [KeyspaceModule, IndexModule, StatementModule, SlowQueryModule] : []),
      ...(parts.auditor === undefined ? [AuditModule] : []),
      ...(cluster === undefined ? [ClusterModule] : []),
      ...(coordination === undefined ? COORDINATION_MODULES : []),
    ]);
    const dependencies = provideGlobally([
      [CLIENT, parts.client],
      [Readiness, parts.readiness],
      [CURSOR_SECRET, parts.cursors],
      [LongWork, parts.longWork],
      [METRIC_SOURCES, [...parts.metrics, queueMetrics]],
      [COORDINATION, coordination],
      [Waits, new Waits()],
      [QueueMetrics, queueMetrics],
      [Auditor, parts.auditor],
      [CLUSTER, cluster],
      [KEYSPACES, keyspaces?.keyspaces],
      [KEYSPACE_PURGER, keyspaces?.purger],
      [INDEXES, keyspaces?.indexes],
      [STATEMENTS, slowQueries],
      [SlowQueryLog, slowQueries],
      [JWTS, keyspaces?.jwts],
      [API_KEY_STORE, management?.store],
      [API_KEY_RING, management?.ring],
      [TEMPORARY_TOKENS, management?.tokens],
      [USAGE_STORE, management?.usage],
      [CLOCK, management?.clock],
    ]);
    return {
      module: GatewayModule,
      imports: [dependencies, ...RESOURCE_MODULES.filter((module) => !omitted.has(module))],
      providers: [{ provide: APP_FILTER, useValue: new ProblemFilter(parts.log, errorAtRoute) }],
    };
  }
}
