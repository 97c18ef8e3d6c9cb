import type { AccessManagement, Auditor, Authenticator, JwtTokens, Owners } from '@holdfast/access';
import type { KeyspacePurger } from '@holdfast/control';
import type { DynamoDb } from '@holdfast/dynamodb';
import type { MetricsTokens } from '@holdfast/service';
import type { Logger, MetricSource } from '@holdfast/telemetry';
import type { ClusterReset } from './cluster-reset.ts';
import type { CursorSecret } from './cursors/cursor-secret.ts';
import type { QueueMetrics } from './queue-metrics.ts';
import type { StoreClient } from './store-client.ts';
import type { RequestTraces } from './tracing/request-traces.ts';
import type { Webhooks } from './webhooks.ts';

/** The injection token of {@link Dependencies}. `CoreModule` does not export it, so no controller can inject it. */
export const DEPENDENCIES = Symbol('Dependencies');

/** What a gateway gets from its process. Gateways of tests and benchmarks do without the optional parts. */
export interface Dependencies {
  readonly client: StoreClient;
  readonly log: Logger;
  readonly authenticator: Authenticator;
  /** Default: there are no API keys, temporary tokens, limits and usage. */
  readonly management?: AccessManagement | undefined;
  /** Without it, a schedule cannot be given to an API key. */
  readonly owners?: Pick<Owners, 'findApiKey'>;
  /** Default: there is no `/v1/audit`, and neither denials nor the callers of changes are recorded. */
  readonly auditor?: Auditor | undefined;
  /** Woken after every deletion of a keyspace. Default: their keys stay. */
  readonly purger?: Pick<KeyspacePurger, 'wake'> | undefined;
  /** Awaited before the response to the creation of a keyspace: new tokens must be for the new one. */
  readonly jwts?: Pick<JwtTokens, 'settle'> | undefined;
  /** Default: there are no webhooks. */
  readonly webhooks?: Webhooks | undefined;
  readonly isProduction?: boolean | undefined;
  /** Default: the cluster cannot be reset. */
  readonly reset?: ClusterReset | undefined;
  /** Default: the API of DynamoDB is not served. */
  readonly dynamoDb?: Pick<DynamoDb, 'execute'> | undefined;
  /** Default: they cover the queues that requests use. */
  readonly queueMetrics?: QueueMetrics | undefined;
  /** Default: cursors are valid in this process only. */
  readonly cursors?: CursorSecret | undefined;
  /** Statements that take at least this many milliseconds are kept in the slow query log. Default 0: none. */
  readonly slowQueryMs?: number | undefined;
  /** Metrics of other parts of the process. */
  readonly metrics?: readonly MetricSource[] | undefined;
  /** The tokens of which `/metrics` requires one. Default: it is public. */
  readonly metricsTokens?: MetricsTokens | undefined;
  /** Default: no request is traced. */
  readonly traces?: RequestTraces | undefined;
}
