import { OpenAccess } from '@holdfast/access';
import { HttpRequests } from '@holdfast/http';
import { SystemClock } from '@holdfast/io-node';
import {
  type DynamicModule,
  type FactoryProvider,
  type InjectionToken,
  Module,
  type Provider,
} from '@nestjs/common';
import { KeyspaceNames } from './caller/keyspace-names.ts';
import { SERVICES, type Services } from './caller/services.ts';
import { PROCESS_CURSOR_SECRET } from './cursors/cursor-secret.ts';
import { DEPENDENCIES, type Dependencies } from './dependencies.ts';
import { Exchanges } from './exchange/exchanges.ts';
import { LongWork } from './exchange/long-work.ts';
import { Admission } from './admission.ts';
import { Faults } from './faults.ts';
import { QueueMetrics } from './queue-metrics.ts';
import { Readiness } from './readiness.ts';
import { SlowQueryLog } from './slow-query-log.ts';
import { ACCESS_KEYS, AUTHENTICATOR, CLOCK, CURSOR_SECRET, METRIC_SOURCES } from './tokens.ts';
import { RequestTraces } from './tracing/request-traces.ts';

/** A provider that is made from the dependencies, and from the providers in `inject`. */
function derive(
  provide: InjectionToken,
  useFactory: (dependencies: Dependencies, ...injected: never[]) => unknown,
  ...inject: InjectionToken[]
): FactoryProvider {
  return { provide, useFactory, inject: [DEPENDENCIES, ...inject] };
}

/** These can reach the cluster without a caller. */
const PRIVATE: readonly Provider[] = [
  derive(QueueMetrics, ({ client, queueMetrics }) => queueMetrics ?? new QueueMetrics(client.coordination)),
  derive(KeyspaceNames, ({ client }) => new KeyspaceNames(() => client.keyspaceAdmin.listAll())),
  derive(
    SlowQueryLog,
    ({ client, slowQueryMs = 0 }) => new SlowQueryLog(client.statements, new SystemClock(), slowQueryMs),
  ),
  derive(
    SERVICES,
    (
      dependencies,
      queueMetrics: QueueMetrics,
      keyspaceNames: KeyspaceNames,
      slowQueries: SlowQueryLog,
    ): Services => ({
      ...dependencies,
      queueMetrics,
      keyspaceNames,
      slowQueries,
    }),
    QueueMetrics,
    KeyspaceNames,
    SlowQueryLog,
  ),
];

const EXPORTED: readonly Provider[] = [
  { provide: HttpRequests, useFactory: () => new HttpRequests() },
  derive(Admission, ({ client }) => new Admission(new SystemClock(), client.getBacklogMs?.bind(client))),
  { provide: LongWork, useFactory: () => new LongWork() },
  derive(Faults, ({ log }) => new Faults(log)),
  derive(Readiness, ({ client }) => new Readiness(client)),
  derive(RequestTraces, ({ traces }) => traces),
  derive(AUTHENTICATOR, ({ authenticator }) => authenticator),
  derive(ACCESS_KEYS, ({ authenticator, management }) =>
    authenticator instanceof OpenAccess
      ? null
      : { open: async (id: string) => management?.dynamoDbCredentials.ring.open(id) },
  ),
  derive(CLOCK, ({ management }) => management?.clock ?? new SystemClock()),
  derive(CURSOR_SECRET, ({ cursors }) => cursors ?? PROCESS_CURSOR_SECRET),
  derive(
    Exchanges,
    ({ authenticator, management, auditor }, longWork: LongWork, services: Services) =>
      new Exchanges({ authenticator, accounts: management?.accounts, longWork, auditor, services }),
    LongWork,
    SERVICES,
  ),
  derive(
    METRIC_SOURCES,
    (
      { metrics = [] },
      requests: HttpRequests,
      faults: Faults,
      queues: QueueMetrics,
      admission: Admission,
    ) => [requests, faults, admission, ...metrics, queues],
    HttpRequests,
    Faults,
    QueueMetrics,
    Admission,
  ),
];

/**
 * The long-lived objects that all protocols share. None of its exports reads or writes data: a controller reaches the cluster only
 * through the `CallerClient` of its request (ADR 0117).
 */
@Module({})
export class CoreModule {
  /** @param dependencies providers, of which one has the token {@link DEPENDENCIES} */
  static forRoot(dependencies: readonly Provider[]): DynamicModule {
    return {
      module: CoreModule,
      global: true,
      providers: [...dependencies, ...PRIVATE, ...EXPORTED],
      exports: [...EXPORTED],
    };
  }
}
