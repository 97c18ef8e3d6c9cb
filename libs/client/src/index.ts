export type { AbortSignalLike } from './api/abort.ts';
export type { Access, ApiKey, ApiKeyLimits, Grant, NewApiKey, Usage, UsageQuery } from './api/access.ts';
export { Atomic, type AtomicResult, type Check } from './api/atomic.ts';
export { Batch } from './api/batch.ts';
export { BatchError, BatchWriteError } from './api/batch-error.ts';
export { Client, type ClientOptions, type TransportOptions } from './api/client.ts';
export {
  Cluster,
  type ClusterMember,
  type ClusterRange,
  type ClusterRecord,
  type ClusterStatus,
} from './api/cluster.ts';
export { bytes, type Codec, json, type JsonOptions, text } from './api/codec.ts';
export type { Transaction, TransactionKeys } from './api/interaction.ts';
export { readInterval, type RowInterval } from './api/interval-rows.ts';
export type { Bounds } from './api/interval.ts';
export type { Key } from './api/key.ts';
export type {
  ConcurrentValues,
  Counted,
  Item,
  Keyspace,
  StoredItem,
  SwapResult,
  Written,
} from './api/keyspace.ts';
export { KeyspacePurger, PURGE_LOOK_MS, type PurgerOptions } from './api/keyspace-purger.ts';
export { Keyspaces, type KeyspaceInfo, type KeyspaceSettings } from './api/keyspaces.ts';
export type {
  CallOptions,
  CompareOptions,
  ConsistencyName,
  DeleteOptions,
  DeleteRangeCallOptions,
  GetOptions,
  ReadOptions,
  IncrementOptions,
  ScanCallOptions,
  SetOptions,
  WatchCallOptions,
  WriteCallOptions,
} from './api/options.ts';
export { RangeDeletionError } from './api/range-deletion-error.ts';
export type { Row, Scan } from './api/scan.ts';
export { parseTarget } from './api/target.ts';
export type { KeyspaceRepair, ReplicaState } from './api/leaderless-replicas.ts';
export { type ComparedRows, type ReplicaDigest, Replicas } from './api/replicas.ts';
export { UnreadableValueError } from './api/unreadable-value.ts';
export type { ClientObserver } from './observer.ts';
export type { VersionRange } from './link/hello.ts';
export type {
  ExpiryTime,
  Operation,
  OpResult,
  ReplicaRole,
  OpSink,
  RequestedCheck,
  RequestedStep,
  TransactionRequest,
  Ttl,
} from './operation.ts';
export { JSON_DEPTH_MAX } from '@holdfast/index';
export { keepExpiry } from './operation.ts';
export { findOperation } from './query/statement-record.ts';
export type { Indexes } from './indexes/indexes.ts';
export type { IndexFieldOption, IndexInfo, NewIndexOptions, VerifiedIndex } from './indexes/index-info.ts';
export type { Query, QueryOptions } from './query/query.ts';
export { sql, type Statement } from './query/sql-template.ts';
export {
  PARAMETERS_MAX as STATEMENT_PARAMETERS_MAX,
  type PlanStep,
  QUERY_CHARS_MAX as STATEMENT_CHARS_MAX,
} from '@holdfast/query';
export {
  type ChangedRows,
  STATEMENT_ROWS_MAX,
  sumOfChanges,
  type StatementPage,
  type GrantedRows,
  type StatementRequest,
  type StatementRunner,
} from './query/statement.ts';
export { StatementError } from './query/statement-error.ts';
export { GatewayError } from './rest/gateway-error.ts';
export type { Traceparent } from './caller-trace.ts';
export type { OperationTrace, SentFrame } from './trace.ts';
export type { ClusterSight, Submitter, Ticket, Transport } from './transport.ts';
export type { Change, ChangeRecord, WatchHandle, WatchQuery, WatchSink } from './watch/watch-query.ts';
export type { Watch, WatchEvent } from './watch/watch-stream.ts';
export type { MembershipChange } from '@holdfast/catalog';
export {
  ChangeKind,
  Condition,
  Consistency,
  type ElementChange,
  type ErrorCode,
  ERRORS,
  HoldfastError,
  type OperationRecord,
  OpKind,
  type Outcome,
  type StepResult,
  type TransactionAnswer,
  ScanRowsReader,
  TTL_MS_MAX,
} from '@holdfast/wire';
export type { KeyInterval as KeySpan } from '@holdfast/io';
export { checkedStep } from './engine/refusal.ts';
