export { accessSettings, type AccessSettings, tokenSettings } from './access-settings.ts';
export { Accounts, dayOf } from './accounts.ts';
export { type ApiKeyRecord, describeApiKey, newApiKeySchema, newRecord } from './api-key-record.ts';
export { ApiKeyRing } from './api-key-ring.ts';
export { ApiKeyStore } from './api-key-store.ts';
export {
  type Authenticator,
  OpenAccess,
  RootKey,
  TokenAuthenticator,
  type TokenSource,
} from './authenticator.ts';
export type { Span } from './authorize.ts';
export { Caller } from './caller.ts';
export { CLIENT_METRICS } from './client-metrics.ts';
export { type Access, type AccessManagement, createAccess } from './create-access.ts';
export { JwtTokens } from './jwt-tokens.ts';
export { type ClusterConnection, clusterSettings, openCluster } from './open-cluster.ts';
export { readParameters } from './parameters.ts';
export {
  FULL_GRANT,
  type Grant,
  grantOf,
  knownTenantSchema,
  type Limits,
  type Role,
  ROLES,
} from './principal.ts';
export { RangeApi } from './ranges/range-api.ts';
export { CLUSTER_RANGE_SCHEMAS, clusterRangePaths } from './ranges/range-paths.ts';
export { type PutOptions, type RecordsChange, type SystemRecord, SystemRecords } from './system-records.ts';
export { newTokenSchema } from './temporary/temporary-token.ts';
export { TemporaryTokens } from './temporary/temporary-tokens.ts';
export { createdToken } from './temporary/token-response.ts';
export { takeTokenFromAddress } from './temporary/token-in-address.ts';
export { addTokenGate, callerOf, type GateHook, refuse, SERVICE_ROUTE } from './token-gate.ts';
export { digestOf, newApiKey } from './token.ts';
export { TENANT_METRICS, TenantMetrics } from './tenant-metrics.ts';
export { sumOfUsage, USAGE_FIELDS, type UsageCounts } from './usage.ts';
export { UsageStore } from './usage-store.ts';
