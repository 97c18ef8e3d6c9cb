export { accessSettings, type AccessSettings, tokenSettings } from './access-settings.ts';
export { Accounts, formatDay } from './usage/accounts.ts';
export {
  type ApiKeyRecord,
  describeApiKey,
  newApiKeySchema,
  newRecord,
  rotationSchema,
} from './api-keys/api-key-record.ts';
export { actAsCaller, auditProblems, markAdministrative, describeRequest } from './audit/audit-hooks.ts';
export { AUDIT_METRICS, Auditor } from './audit/auditor.ts';
export {
  actAs,
  actAsPrincipal,
  toActor,
  toOrigin,
  type AuditedRequest,
  type AuditedWork,
} from './audit/request-origin.ts';
export {
  bindIndexes,
  type CallerIndexes,
  CallerKeyspaces,
  TENANT_RETENTION_MS_MAX,
} from './handle/caller-keyspaces.ts';
export { bindSchemas } from './handle/caller-schemas.ts';
export { bindStatements } from './handle/caller-statements.ts';
export type { CallerWork } from './handle/services.ts';
export { type Owners, type StoredOwner, storedOwnerSchema, toStoredOwner } from './owners.ts';
export { findOwner, ownerKeySchema } from './owner-key.ts';
export { PER_OPERATION } from './usage/per-operation.ts';
export { AccessDenied } from './grants/access-denied.ts';
export { ApiKeyRing } from './api-keys/api-key-ring.ts';
export { ApiKeyStore } from './api-keys/api-key-store.ts';
export {
  type Authenticator,
  OpenAccess,
  RootKey,
  TokenAuthenticator,
  type TokenSource,
} from './authenticator.ts';
export { grantedSpans, type Span } from './grants/authorize.ts';
export { Caller } from './grants/caller.ts';
export {
  type Claims,
  describeGroups,
  grantsOfGroups,
  groupGrantsSetting,
  type GroupMapping,
  readClaim,
  readGroups,
} from './grants/group-grants.ts';
export { CLIENT_METRICS } from './cluster/client-metrics.ts';
export { type Access, type AccessManagement, createAccess } from './create-access.ts';
export type { AccessKey, AccessKeyRing } from './dynamodb/access-key-ring.ts';
export {
  type CallerCredentials,
  CREDENTIAL_STATES,
  type DynamoDbCredential,
  DynamoDbCredentials,
} from './dynamodb/dynamodb-credentials.ts';
export { type Rewrapped, type SecretHolder, WrappedSecrets } from './secrets/wrapped-secrets.ts';
export { WrappingKeys, wrappingKeySetting } from './secrets/wrapping-keys.ts';
export { JwtTokens } from './jwt/jwt-tokens.ts';
export { type ClusterConnection, clusterSettings, openCluster } from './cluster/open-cluster.ts';
export {
  FULL_GRANT,
  type Grant,
  type GrantJson,
  grantSchema,
  GRANTS_MAX,
  toGrant,
  knownTenantSchema,
  type Limits,
  type Role,
  ROLES,
} from './grants/principal.ts';
export {
  type PutOptions,
  type RecordsChange,
  type SystemRecord,
  SystemRecords,
} from './cluster/system-records.ts';
export { newTokenSchema } from './temporary/temporary-token.ts';
export { TemporaryTokens } from './temporary/temporary-tokens.ts';
export { identifyStream } from './http/identify-stream.ts';
export { takeTokenFromAddress } from './http/token-in-address.ts';
export { addTokenGate, getCaller, isPublicRoute, refuse } from './http/token-gate.ts';
export { Public, RequireCluster, RequireKeyspace, RequireToken } from './http/rights.ts';
export { CurrentCaller, permitRight, RightsGuard } from './http/rights-guard.ts';
export { newApiKey } from './api-keys/api-key-token.ts';
export { TENANT_METRICS, TenantMetrics } from './usage/tenant-metrics.ts';
export { sumOfUsage, USAGE_FIELDS, type UsageCounts } from './usage/usage.ts';
export { UsageStore } from './usage/usage-store.ts';
export { forgetScopedKeys, getRecordReader, listRightsFor, scopedKey } from './grants/scoped-key.ts';
