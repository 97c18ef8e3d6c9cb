export { ClusterAdmin } from './cluster/cluster-admin.ts';
export {
  awaitSettled,
  type Cluster,
  type ClusterMember,
  type ClusterRange,
  type ClusterRecord,
  type ClusterStatus,
  type DirectCluster,
  type PlacementDecision,
} from './cluster/cluster.ts';
export { IndexAdmin } from './indexes/index-admin.ts';
export type {
  IndexFieldOption,
  IndexInfo,
  NewIndexOptions,
  VerifiedIndex,
  VerifyOptions,
} from './indexes/index-info.ts';
export { verifyInPages } from './indexes/verification.ts';
export { IndexStatements } from './indexes/index-statements.ts';
export type { DirectIndexes, Indexes } from './indexes/indexes.ts';
export { KeyspaceAdmin } from './keyspaces/keyspace-admin.ts';
export { KeyspacePurger, PURGE_INTERVAL_MS } from './keyspaces/keyspace-purger.ts';
export {
  changeSettings,
  checkedSettings,
  checkKeyspaceName,
  type DescribeOptions,
  type DirectKeyspaces,
  type KeyspaceInfo,
  type Keyspaces,
  type KeyspaceSettings,
} from './keyspaces/keyspaces.ts';
export type { KeyspaceRepair, ReplicaState } from './keyspaces/leaderless-replicas.ts';
export { type CallOutcome, RecordedCalls } from './recorded-calls.ts';
export type { SkipEntryOptions } from './replicas/skip-entry.ts';
export { type ComparedRows, type ReplicaDigest, Replicas } from './replicas/replicas.ts';
export { UniqueIndexReader } from './indexes/unique-indexes.ts';
export { CachedGlobalIndexes } from './indexes/global-indexes.ts';
export { SchemaAdmin } from './schemas/schema-admin.ts';
export { toSchemaText } from './schemas/schema-text.ts';
export type {
  CheckedRows,
  CheckOptions,
  DirectSchemas,
  JsonSchema,
  RowViolation,
  SchemaInfo,
  Schemas,
  ViolationPage,
} from './schemas/schemas.ts';
export type { DefinitionOptions, ConditionalOptions } from './cluster-records.ts';
export { SchemaCache } from './schemas/schema-cache.ts';
export { QuotaMonitor } from './keyspaces/quota-monitor.ts';
