import type { AccessManagement } from '@holdfast/access';
import type { Cluster } from '@holdfast/client';
import { ProblemFilter } from '@holdfast/service';
import type { Logger, MetricSource } from '@holdfast/telemetry';
import { type DynamicModule, Module } from '@nestjs/common';
import { APP_FILTER } from '@nestjs/core';
import { AccessModule } from './access/access-module.ts';
import { ClusterController } from './cluster/cluster-controller.ts';
import { ClusterRangeController } from './cluster/cluster-range-controller.ts';
import { HealthController } from './health-controller.ts';
import { type KeyspaceManagement, KeyspaceModule } from './keyspaces/keyspace-module.ts';
import type { Readiness } from './readiness.ts';
import { errorAtRoute } from './routing-error.ts';
import { CLIENT, CLUSTER_NODES, METRIC_SOURCES, READINESS } from './tokens.ts';
import type { StoreClient } from './store-client.ts';

export interface GatewayParts {
  readonly client: StoreClient;
  readonly readiness: Readiness;
  readonly metrics: readonly MetricSource[];
  readonly log: Logger;
  readonly management?: AccessManagement | undefined;
  readonly keyspaces?: KeyspaceManagement | undefined;
  readonly cluster?: Cluster | undefined;
}

/** The configuration of NestJS. All objects are created in the composition root. */
@Module({})
export class GatewayModule {
  static of({
    client,
    readiness,
    metrics,
    log,
    management,
    keyspaces,
    cluster,
  }: GatewayParts): DynamicModule {
    return {
      module: GatewayModule,
      imports: [
        ...(management === undefined ? [] : [AccessModule.of(management)]),
        ...(keyspaces === undefined ? [] : [KeyspaceModule.of(keyspaces)]),
      ],
      controllers: [
        HealthController,
        ...(cluster === undefined ? [] : [ClusterController, ClusterRangeController]),
      ],
      providers: [
        { provide: CLIENT, useValue: client },
        { provide: READINESS, useValue: readiness },
        { provide: METRIC_SOURCES, useValue: metrics },
        { provide: CLUSTER_NODES, useValue: cluster },
        { provide: APP_FILTER, useValue: new ProblemFilter(log, errorAtRoute) },
      ],
    };
  }
}
