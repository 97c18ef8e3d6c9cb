export {
  answerHello,
  encodeHello,
  encodeHelloAck,
  type HandshakeSelf,
  type Hello,
  type HelloAck,
  PeerRole,
  readHello,
  readHelloAck,
  refuseHello,
} from './handshake.ts';
export {
  readRevisionAt,
  REVISION_EPOCH_MS,
  revisionOfWallMs,
  wallMsOfRevision,
  ClusterTime,
} from './revision-time.ts';
export { REVISIONS_PER_MS, WRITE_WINDOW_STEP, type WriteWindow } from './write-window.ts';
export { encodeError, encodeGoAway, encodePing, encodePong, readError, readGoAway } from './control.ts';
export {
  AnswerFlag,
  Condition,
  Consistency,
  isLeaderlessLevel,
  LEADERLESS_RANGE,
  isEvaluated,
  isExport,
  isOfData,
  isOfInterval,
  isOfRange,
  isStepKind,
  changesKey,
  isTransaction,
  isWrite,
  mayCreateKey,
  findReturned,
  isPatchedPut,
  KEEP_TTL,
  PATCHED_PUT,
  toPutFlags,
  PatchFlag,
  type PatchSettings,
  toPatchFlags,
  OP_KIND_MAX,
  OpKind,
  RestoreFlag,
  StepKind,
  takesIdempotencyKey,
  valueBytesLimit,
  writesValue,
} from './data-ops.ts';
export {
  BIGINT_TYPE,
  INTEGER_DIGITS_MAX,
  parseCounter,
  readNumber,
  type StoredNumber,
  U64_MAX,
  U64_TYPE,
  writeNumber,
} from './number-types.ts';
export {
  isKeyOfNextRevision,
  keyOfNextRevision,
  keyWithRevision,
  REVISION_SUFFIX_BYTES,
} from './revision-key.ts';
export {
  DataRequestBuilder,
  type DataRequestHead,
  type ScanOptions,
  type WriteOptions,
} from './data-request-builder.ts';
export { FINGERPRINT_BYTES } from './fingerprint.ts';
export { DataRequestReader } from './data-request-reader.ts';
export { DataResponseBuilder, type RefusalOptions } from './data-response-builder.ts';
export { DataResponseReader } from './data-response-reader.ts';
export { ERROR_CODES, type ErrorCode, errorInfo, ERRORS, type Outcome } from './errors.ts';
export { encodeFrame, FRAME_HEADER_BYTES, type Frame, FrameType, TRACE_CONTEXT_BYTES } from './frame.ts';
export { FrameDecoder } from './frame-decoder.ts';
export { FramedChannel } from './framed-channel.ts';
export type { Acceptor, Initiator } from './channel-owner.ts';
export type { LivenessLimits } from './liveness.ts';
export {
  describeMissingKeyspace,
  withDetail,
  keyspaceNotFound,
  HoldfastError,
  type UniqueValueConflict,
  type HoldfastErrorOptions,
  ProtocolError,
  type ProtocolViolation,
  describeExcess,
  badRequest,
  invalidCursor,
  hasCode,
} from './holdfast-error.ts';
export { encodeJoinedRecords, JOINED_RECORDS_TYPE, readJoinedRecords } from './joined-records.ts';
export { isInternalKeyspace, isStagingKeyspace, userKeyspace } from './internal-keyspace.ts';
export { keyBehind } from './key-behind.ts';
export { isJsonType, isMediaType } from './media-type.ts';
export { decodeSetChange, ELEMENT_CHANGE_RULE, type ElementChange, encodeSetChange } from './set-change.ts';
export {
  encodeRangeReports,
  encodeReplicaDismissal,
  encodeReplicaStateRequest,
  type RangeReport,
  readRangeReports,
  readReplicaDismissal,
  readReplicaStateRequest,
  type ReplicaDismissal,
  encodeLoadOrder,
  encodeLoadReport,
  encodeRangeDecision,
  type LoadOrder,
  type LoadReport,
  type RangeDecision,
  readLoadOrder,
  readLoadReport,
  readRangeDecision,
  type ReplicaLoad,
} from './placement-messages.ts';
export { encodeNodeState, readNodeState } from './node-state.ts';
export {
  decodeComparison,
  decodeExchange,
  decodeVerdict,
  encodeComparison,
  encodeExchange,
  encodeVerdict,
} from './leaderless-comparison.ts';
export {
  encodeLeaderlessAnswer,
  encodeLeaderlessRequest,
  LeaderlessKind,
  type LeaderlessRequest,
  readLeaderlessAnswer,
  readLeaderlessRequest,
} from './leaderless-message.ts';
export { RaftBatchBuilder, readRaftBatch } from './raft-batch.ts';
export {
  encodeRangeMap,
  encodeRangeMapRequest,
  type Keyspace,
  type RangeMap,
  rangeMapPayload,
  readRangeMap,
  readRangeMapRequest,
  type RangeMapRequest,
  type RangeDescriptor,
} from './range-map.ts';
export {
  encodeRestoredRowsHeader,
  encodeRestoreRequest,
  readRestoreEpoch,
  RESTORED_ROWS_HEADER_BYTES,
  isFenceStep,
  readRestoreRequest,
  RESTORE_STATES,
  type RestoreRequest,
  type RestoreState,
  type RestoreStep,
} from './restore-step.ts';
export { type RowSpan, ScanRowsBuilder, ScanRowsReader } from './scan-rows.ts';
export { isInSegment, type ScanSegment } from './scan-segment.ts';
export {
  encodeSnapshotAck,
  encodeSnapshotChunk,
  readSnapshotAck,
  readSnapshotChunk,
  type SnapshotAck,
  type SnapshotChunk,
} from './snapshot-transfer.ts';
export {
  encodeOperationRecord,
  type OperationRecord,
  operationRecordBytes,
  readOperationRecord,
  readTouchedKeys,
  type TouchedKey,
  writeOperationRecord,
} from './operation-record.ts';
export {
  encodeExportPage,
  encodeExportedVersions,
  type ExportedVersions,
  readExportedVersions,
  readExportPage,
  STORED_ROWS_BYTES_TARGET,
  StoredRowsBuilder,
  StoredRowsReader,
  STORED_ROWS_BYTES_MAX,
} from './stored-rows.ts';
export {
  type BlockRow,
  countRows,
  expandBlock,
  joinResult,
  listRows,
  type RowBlock,
  ROW_BLOCK_VERSION,
  RowBlockBuilder,
  RowBlockReader,
  splitResult,
  verifyRowBlock,
} from './row-block.ts';
export { asksForTime, ClockHealth, encodeTimePing, encodeTimePong, readTimePong } from './time-ping.ts';
export {
  type CheckStep,
  encodeTransaction,
  encodeTransactionAnswer,
  readTransaction,
  readTransactionAnswer,
  OMITTED_RESULTS_VERSION,
  OPTIMISTIC_CHECK_VERSION,
  RESTORED_STEP_VERSION,
  STEP_RESULT_HEAD_BYTES,
  type StepResult,
  allSteps,
  hasSmallOutcome,
  isLargeTransaction,
  LARGE_TRANSACTION_RULE,
  findEndKey,
  findRetryOf,
  countStatementReads,
  type Transaction,
  TRANSACTION_ANSWER_HEAD_BYTES,
  type TransactionAnswer,
  type TransactionStep,
  keepRequested,
} from './transaction.ts';
export {
  encodeSeenMatches,
  readSeenMatches,
  type ReadSpan,
  type SeenMatches,
  TRANSACTION_READS_MAX,
} from './seen-matches.ts';
export { ANSWER_DIGEST_BYTES, encodeSeenAnswer, readSeenAnswer, type SeenAnswer } from './seen-answer.ts';
export {
  encodeStatementStep,
  isStatementStep,
  omitRepeatedStatements,
  readStatementStep,
} from './statement-step.ts';
export {
  findResultStep,
  misusesResultStep,
  NEEDS_FORMAT_7,
  RESULT_STEP_VERSION,
  RESULT_TYPE,
} from './result-step.ts';
export { readSeenRows, SEEN_ROWS_MAX, SeenRowsBuilder } from './seen-rows.ts';
export {
  EMPTY_TRANSACTION_MESSAGE,
  encodeTransactionMessage,
  readTransactionMessage,
  type TransactionMessage,
  TransactionMessageKind,
} from './transaction-message.ts';
export { encodeRangeIdAnswer, encodeRangeIdRequest, readRangeIdAnswer } from './range-ids.ts';
export {
  type ClosedRange,
  encodeClosedRevision,
  encodeLeaderAnswer,
  encodeLeaderRequest,
  type LedRange,
  readClosedRevision,
  readLeaderAnswer,
  readLeaderRequest,
} from './leader-messages.ts';
export {
  decodeSequencedKey,
  encodeSequencedKey,
  isSequencedKey,
  type SequencedKey,
  SESSION_ID_BYTES,
  SESSION_WRITES_MAX,
  takesSequencedKey,
} from './sequenced-key.ts';
export { PROTOCOL_VERSION_MAX, PROTOCOL_VERSION_MIN } from './version.ts';
export {
  encodeWatchCancel,
  encodeWatchCredit,
  encodeWatchEnd,
  encodeWatchStart,
  readWatchCredit,
  readWatchEnd,
  readWatchStart,
  type WatchEnd,
  type WatchStart,
} from './watch.ts';
export { ChangeKind, encodeChange, encodeWatchEvents, WatchEventsReader } from './watch-events.ts';
export {
  encodeExplainCall,
  encodeExplainEntry,
  type EntryPlace,
  readExplainCall,
  readExplainEntry,
} from './explain.ts';
export { decodeReplicaReport, encodeReplicaReport, type ReplicaReport } from './replica-report.ts';
export {
  encodeMaintenanceRequest,
  type EntryRequest,
  type MaintenanceRequest,
  readMaintenanceRequest,
} from './maintenance-request.ts';
export {
  type ClaimPage,
  type DataSize,
  encodeClaimPage,
  encodeCompactionStatus,
  encodeDataSize,
  encodeEntryStatus,
  encodeIndexStates,
  encodeIndexVerification,
  encodeRepairResult,
  encodeRowDigest,
  type EntryStatus,
  type IndexProgress,
  type IndexVerification,
  readClaimPage,
  readCompactionStatus,
  readDataSize,
  readEntryStatus,
  readIndexStates,
  readIndexVerification,
  readRepairResult,
  readRowDigest,
  type RowDigest,
} from './maintenance-response.ts';
export { V8_TYPE } from './v8-type.ts';
export { afterChange } from './after-change.ts';
export { INDEX_FAILURES, indexFailureCode } from './index-failure.ts';
export { describeViolation, type SchemaViolation, shortenViolation } from './schema-violation.ts';
export { atStep, describeFailedStep, describeRow, nameFailedRow, readFailedStep } from './failed-step.ts';
export * from './limits.ts';
export { RESTORING_DETAIL } from './errors.ts';
export { isErrorCode, isVerdict, parseErrorCode } from './error-codes.ts';
