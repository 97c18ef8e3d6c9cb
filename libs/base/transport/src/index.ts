export type { AbortSignalLike, CallOptions } from './call-options.ts';
export { capture } from './capture.ts';
export { changeResult } from './change-result.ts';
export {
  type CoordinatedSteps,
  type Delivery,
  type Fence,
  listQueueSteps,
  type LockName,
  type MessageStep,
  type Named,
  type NewMessage,
} from './coordinated.ts';
export { computeFingerprint } from './fingerprint.ts';
export { ForwardingTransport } from './forwarding-transport.ts';
export { asIs, execute, type MapResult } from './execute.ts';
export { readInterval, type RowInterval } from './interval-rows.ts';
export { type Key, keyBytes } from './key.ts';
export { isKeyWrite, toKeyTransaction } from './key-transaction.ts';
export type { OpResult, OpSink, ReplicaRole } from './op-result.ts';
export {
  type ChangeSetOperation,
  type ConditionFields,
  type DataOperation,
  type DeleteOperation,
  type DeleteRangeOperation,
  type EvaluateOperation,
  type Exact,
  type ExpiryTime,
  type GetOperation,
  type Idempotency,
  type IdempotencyScope,
  type IncrementOperation,
  keepExpiry,
  type KeyWrite,
  type LookupOperation,
  type Operation,
  type OperationWithout,
  type PutOperation,
  type PutRowsOperation,
  type RangeChangeOperation,
  type ReadFields,
  type RequestedCheck,
  type RequestedStep,
  type RestoreRowsOperation,
  revisionRefusal,
  type ScanOperation,
  type TransactionOperation,
  type TransactionRequest,
  type Ttl,
  type WriteFields,
  type WriteMeter,
} from './operation.ts';
export {
  createBlockBuilder,
  type RowsFields,
  toChangedRows,
  toPutRows,
  toRowsTransaction,
} from './put-rows.ts';
export { boundInKeyspace, rangeKey, readRangeKey } from './range-key.ts';
export type { OperationTrace, SentFrame } from './trace.ts';
export type {
  ClusterTopology,
  RangeEntry,
  RangePart,
  ReadyCallback,
  Submitter,
  Ticket,
  Transport,
} from './transport.ts';
export { describe, isBytes, builtInClass } from './value-kind.ts';
export {
  type Change,
  type ChangeRecord,
  recordBytes,
  type WatchHandle,
  type WatchQuery,
  type WatchSink,
} from './watch-query.ts';
export { isSameTenant, toUrgentTenant } from './urgent-tenant.ts';
