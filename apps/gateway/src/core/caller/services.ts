import type { AccessManagement, Auditor, CallerWork, JwtTokens, Owners } from '@holdfast/access';
import type { KeyspacePurger } from '@holdfast/control';
import type { DynamoDb } from '@holdfast/dynamodb';
import type { ClusterReset } from '../cluster-reset.ts';
import type { QueueMetrics } from '../queue-metrics.ts';
import type { SlowQueryLog } from '../slow-query-log.ts';
import type { StoreClient } from '../store-client.ts';
import type { Webhooks } from '../webhooks.ts';
import type { KeyspaceNames } from './keyspace-names.ts';

export const SERVICES = Symbol('Services');

/** Everything in a gateway that reaches the cluster. None of it checks rights. See `Dependencies` for the optional parts. */
export interface Services {
  readonly client: StoreClient;
  /** Runs the statements. */
  readonly slowQueries: SlowQueryLog;
  readonly queueMetrics: QueueMetrics;
  readonly keyspaceNames: KeyspaceNames;
  readonly management?: AccessManagement | undefined;
  readonly owners?: Pick<Owners, 'findApiKey'> | undefined;
  readonly auditor?: Auditor | undefined;
  readonly webhooks?: Webhooks | undefined;
  readonly isProduction?: boolean | undefined;
  readonly reset?: ClusterReset | undefined;
  readonly dynamoDb?: Pick<DynamoDb, 'execute'> | undefined;
  readonly purger?: Pick<KeyspacePurger, 'wake'> | undefined;
  readonly jwts?: Pick<JwtTokens, 'settle'> | undefined;
}

/** The request for which a `CallerClient` works. */
export interface CallerRequest extends CallerWork {
  /** Reserves memory for a large response. */
  holdLarge(bytes: number): void;
}
