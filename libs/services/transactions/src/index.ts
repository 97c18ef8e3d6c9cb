export { BATCH_KEYS_MAX } from './batches/batch-size.ts';
export { Checkpoint, type Effects, isUnchangedSince, joinEffects, putJson } from './batches/checkpoint.ts';
export { type BatchProgress, checkChange, runInBatches } from './batches/series.ts';
export { ChangeRunner } from './changes/change-runner.ts';
export { findOperation, generateStatementKey } from './changes/statement-keys.ts';
export { StatementError } from './changes/statement-error.ts';
export { type Attempt, FIRST_KEY, type ReadInterval, readName } from './interactive/attempt.ts';
export { CoordinatedParts, toFence } from './interactive/coordinated-parts.ts';
export { InteractiveTransactions } from './interactive/interactive-transactions.ts';
export type { PageRunner, TransactionStatements } from './interactive/transaction-statements.ts';
export type { CallRecordRow, RecordedCall } from './lists/call-record.ts';
export { ListTransactions } from './lists/list-transactions.ts';
export {
  checkList,
  isWritingList,
  LIST_STATEMENTS_MAX,
  type ListedStatement,
  type ListFailure,
  type ListPagesRequest,
  type ListRequest,
  type ListResult,
  type ListRunner,
  type RowBounds,
} from './lists/statement-list.ts';
export { QUEUE_END, toAttemptKey, FORMAT_6_ATTEMPTS_MAX } from './retry/format-6-attempts.ts';
export { checkVersion, compareAndSet, CONFLICT } from './retry/compare-and-set.ts';
export { ConflictLoop, type Ending } from './retry/conflict-loop.ts';
export type { History } from './retry/policy.ts';
