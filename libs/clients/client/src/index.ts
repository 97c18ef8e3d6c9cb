/**
 * The types, codecs and errors of the client, for every runtime.
 *
 * @module @holdfast/client
 */
export type {
  Access,
  ApiKey,
  ApiKeyLimits,
  DynamoDbCredential,
  Grant,
  NewApiKey,
  NewDynamoDbCredential,
  OwnedResource,
  RevokedApiKey,
  RewrappedSecrets,
  Usage,
  UsageQuery,
} from './api/access.ts';
export type { RotateOptions, SetWebhookOptions, Webhook, Webhooks, WebhookSettings } from './api/webhooks.ts';
export type {
  ApplyMigrationsOptions,
  ComparisonOptions,
  Comparison,
  MigrationEvent,
  MigrationFile,
  Migrations,
  MigrationState,
  Resolution,
} from './api/migrations.ts';
export { findRecordsKeyspace, RECORDS_FILE } from './api/migrations.ts';
export { Atomic, type AtomicResult, type Check } from './api/atomic.ts';
export { BatchError, BatchWriteError } from './api/batch-error.ts';
export type { BulkInput } from './api/bulk-reader.ts';
export {
  MESSAGE_STATES,
  type Coordination,
  type Enqueued,
  type FeedInfo,
  type OwnerInfo,
  type LeaseInfo,
  type LockMode,
  type LockState,
  type QueueStats,
  type MessageChange,
  type MessageState,
  type Replaced,
  type RateLimitResult,
} from '@holdfast/coordination';
export { Batch } from './api/batch.ts';
export { Client } from './api/client.ts';
export { bytes, type Codec, json, type JsonOptions, text } from './api/codec.ts';
export { model } from './api/model.ts';
export type { ModelSchema } from './api/zod-schema.ts';
export type { Election, Leader } from './api/coordination/election.ts';
export type { Lease } from './api/coordination/lease.ts';
export type { FeedEvent, Feeds, FeedValue, ListedBody, NewFeed } from './api/coordination/feeds.ts';
export type { HoldOptions, Lock, LockOptions } from './api/coordination/lock.ts';
export type { Message, RetryOptions, StoredMessage } from './api/coordination/message.ts';
export type {
  DeadLetterOptions,
  EnqueueOptions,
  MessageOptions,
  MessageStepOptions,
  Queue,
  ReceiveOptions,
} from './api/coordination/queue.ts';
export type { Activity } from './api/coordination/session.ts';
export type { MessageHandler, Worker, WorkOptions } from './api/coordination/worker.ts';
export type { NewSchedule, Schedule, Schedules } from './api/coordination/schedules.ts';
export type { GatewayClient } from './api/gateway-client.ts';
export type { Transaction } from './api/transaction.ts';
export type { TransactionKeys } from './api/transaction-keys.ts';
export type { Bounds } from './api/interval.ts';
export type { Keyspace } from './api/keyspace.ts';
export type {
  CompareOptions,
  FieldCondition,
  PatchOptions,
  PatchStepOptions,
  ConsistencyName,
  DeleteOptions,
  DeleteRangeCallOptions,
  GetOptions,
  IncrementOptions,
  QueryOptions,
  ReadOptions,
  ScanCallOptions,
  SetOptions,
  WatchCallOptions,
  WriteCallOptions,
} from './api/options.ts';
export type { Query, QueryPage } from './api/query/query.ts';
export { sql, type Statement } from './api/query/sql-template.ts';
export { UnreadableRowsError } from './api/query/unreadable-rows.ts';
export {
  findOperation,
  LIST_STATEMENTS_MAX,
  type ListFailure,
  type ListPagesRequest,
  type ListRequest,
  type ListResult,
  type RowBounds,
  StatementError,
} from '@holdfast/transactions';
export {
  ExpectationError,
  type ExpectedStatement,
  type PreparedMessage,
  type StatementResult,
  type TransactOptions,
  type TransactResult,
} from './api/query/transact.ts';
export { RangeDeletionError } from './api/range-deletion-error.ts';
export type {
  ConcurrentValues,
  Counted,
  Item,
  StoredItem,
  SwapResult,
  Written,
  Patched,
} from './api/results.ts';
export type { Row, Scan } from './api/scan.ts';
export { parseTarget } from './api/target.ts';
export { UnreadableValueError } from './api/unreadable-value.ts';
export type { Watch, WatchEvent } from './api/watch-stream.ts';
export { MAP_AGE_WRITES_MS } from './base/limits.ts';
export type { Traceparent } from './base/caller-trace.ts';
export type { ClientOptions, VersionRange } from './base/client-options.ts';
export type { ClientObserver } from './base/observer.ts';
export type { MergePatch, PatchOperation, Pointer } from './api/patch.ts';
export { checkPatch } from '@holdfast/expression';
export {
  encodeFieldCondition,
  LANGUAGE_WORDS,
  type ChangedRows,
  type GrantedRows,
  PARAMETER_TYPES,
  type ParameterType,
  type ResultColumn,
  type StatementParameters,
  PARAMETERS_MAX as STATEMENT_PARAMETERS_MAX,
  type PlanStep,
  QUERY_CHARS_MAX as STATEMENT_CHARS_MAX,
  STATEMENT_ROWS_MAX,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  type TransactionEffects,
  type TransactionState,
  sumOfChanges,
} from '@holdfast/query';
export { combinePuts } from './base/combine-puts.ts';
export { checkedStep } from './base/refusal.ts';
export { type KeyspaceJson, keyspaceJson, type ReplicaJson, replicaJson } from './http/keyspace-json.ts';
export { GatewayError } from './http/gateway-error.ts';
export type { MembershipChange } from '@holdfast/catalog';
export type {
  Cluster,
  ClusterMember,
  ClusterRange,
  ClusterRecord,
  ClusterStatus,
  Indexes,
  CheckedRows,
  CheckOptions,
  JsonSchema,
  RowViolation,
  SchemaInfo,
  ConditionalOptions,
  Schemas,
  ViolationPage,
  IndexFieldOption,
  IndexInfo,
  KeyspaceInfo,
  DefinitionOptions,
  DescribeOptions,
  KeyspaceRepair,
  Keyspaces,
  KeyspaceSettings,
  NewIndexOptions,
  PlacementDecision,
  ReplicaState,
  VerifiedIndex,
  VerifyOptions,
  ComparedRows,
  DirectCluster,
  DirectIndexes,
  DirectKeyspaces,
  DirectSchemas,
  ReplicaDigest,
  Replicas,
} from '@holdfast/control';
export { JSON_DEPTH_MAX } from '@holdfast/json';
export type { KeyInterval as KeySpan } from '@holdfast/io';
export {
  type AbortSignalLike,
  type CallOptions,
  type Change,
  type ChangeRecord,
  type ChangeSetOperation,
  type ClusterTopology,
  type CoordinatedSteps,
  type DataOperation,
  type DeleteOperation,
  type DeleteRangeOperation,
  type Delivery,
  type Exact,
  type ExpiryTime,
  type Fence,
  type GetOperation,
  type Idempotency,
  type IdempotencyScope,
  keepExpiry,
  type Key,
  type KeyWrite,
  type Named,
  type Operation,
  type OperationTrace,
  type OperationWithout,
  type OpResult,
  type OpSink,
  type IncrementOperation,
  type PutOperation,
  type TransactionOperation,
  type ReadFields,
  readInterval,
  type ReplicaRole,
  type RequestedCheck,
  type RequestedStep,
  type RowInterval,
  type ScanOperation,
  type SentFrame,
  type Submitter,
  type Ticket,
  toPutRows,
  toRowsTransaction,
  type TransactionRequest,
  type Transport,
  type Ttl,
  type WatchHandle,
  type WatchQuery,
  type WatchSink,
} from '@holdfast/transport';
export {
  afterChange,
  ChangeKind,
  Condition,
  Consistency,
  type ElementChange,
  type ErrorCode,
  ERRORS,
  hasCode,
  HoldfastError,
  IDEMPOTENCY_WINDOW_MS,
  isJsonType,
  KEY_BYTES_MAX,
  KEYSPACE_NAME_BYTES_MAX,
  type OperationRecord,
  OpKind,
  type Outcome,
  PROTOCOL_VERSION_MAX,
  readRevisionAt,
  ScanRowsReader,
  type SchemaViolation,
  type StepResult,
  toPatchFlags,
  type TransactionAnswer,
  TTL_MS_MAX,
  userKeyspace,
  VALUE_BYTES_MAX,
  wallMsOfRevision,
} from '@holdfast/wire';
