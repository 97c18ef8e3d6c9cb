export { bindStatement } from './bind/bind-statement.ts';
export { type FieldTypes, type NamedField, PARAMETERS_MAX, QueryRequestError } from './bind/bindings.ts';
export {
  bindCondition,
  compileWithSchema,
  decodeFieldCondition,
  encodeFieldCondition,
  type FieldCondition,
  isRetyped,
  toConditionError,
} from './bind/field-condition.ts';
export { toWrittenPath } from './bind/format-expression.ts';
export {
  PARAMETER_TYPES,
  type Parameters as StatementParameters,
  type ParameterType,
} from './bind/bindings.ts';
export type { ResultColumn } from './bind/result-columns.ts';
export { affectsBinding, forStoredDefinitions, toKeyspaceSchema } from './bind/keyspace-schema.ts';
export {
  type KeyspaceSchema,
  NO_SCHEMA,
  type SchemaCatalog,
  type SchemaRequest,
  toFieldTypes,
} from './bind/schema-catalog.ts';
export { type ChangeOutline, outlineChange } from './change/change-outline.ts';
export { EXPIRING_ROW } from './change/inserted-rows.ts';
export { findChangedKeyspaces, listUsedKeys } from './change/used-keys.ts';
export { planStatement } from './change/plan-statement.ts';
export { ConditionCompiler } from './coordinator/condition-compiler.ts';
export type { UniqueIndex, UniqueIndexes } from './change/conflict-target.ts';
export type { GlobalIndexes } from './coordinator/global-lookup.ts';
export { type CoordinatorOptions, QueryCoordinator } from './coordinator/query-coordinator.ts';
export { encodeStatementCursor } from './coordinator/statement-cursor.ts';
export { applyStep, type Content, isRelativeStep } from './change/pending-steps.ts';
export { PendingWrites } from './change/pending-writes.ts';
export { listParameterStrings } from './coordinator/transaction-view.ts';
export type { Change, ChangeCommitter, Evaluation } from './coordinator/change.ts';
export type { Committed, SavedResult } from './coordinator/change-result.ts';
export { BATCH_ROWS_MAX, ExcessError } from './language/atomic-limits.ts';
export {
  type ChangedRows,
  type GrantedRows,
  type Repetition,
  STATEMENT_ROWS_MAX,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  sumOfChanges,
  type TransactionEffects,
  type TransactionState,
} from './coordinator/statement.ts';
export { MergedEntries } from './execute/merged-entries.ts';
export { AccessGoneError, isInKeyOrder, type PageWork, SelectRunner } from './execute/page.ts';
export { SpanRecorder } from './execute/read-spans.ts';
export type { EntryCursor, RowCursor, RowTally, Source } from './execute/source.ts';
export { LANGUAGE_WORDS } from './language/language-words.ts';
export { listKeyspaceNames } from './language/keyspace-names.ts';
export { classifyStatement, isUpdateOrDelete, isWriting, parseQuery } from './language/parse-query.ts';
export { QueryError } from './language/query-error.ts';
export { QUERY_CHARS_MAX, TEXT_STEPS, TokenStream } from './language/token-stream.ts';
export { type Token, tokenize } from './language/token.ts';
export { describeMismatch, PAGE_READS_MAX } from './coordinator/read-meter.ts';
export { EMPTY_PAGE, encodePageAnswer, type PageAnswer, type ReadCheck } from './message/page-response.ts';
export { ProgramCache } from './message/program-cache.ts';
export {
  decodeQueryRequest,
  encodeQueryRequest,
  isMergedRequest,
  type PageQuery,
  type QueryRequest,
  type SentStatement,
} from './message/query-request.ts';
export { explainPlan, type PlanStep } from './plan/explain.ts';
export { GLOBAL_ROWS_MAX, type GlobalIndex } from './plan/global-path.ts';
export { compileIndexCondition } from './plan/index-condition.ts';
export { compileIndexDefinition } from './plan/index-definition.ts';
export {
  type CreateIndexStatement,
  type IndexStatement,
  parseIndexStatement,
} from './plan/index-statement.ts';
export type { AccessPath, PlanningContext } from './plan/path-types.ts';
export { withoutNamedKeys } from './plan/named-keys.ts';
export { deriveRowKeys } from './plan/row-keys.ts';
export type { SelectPlan } from './plan/select-plan.ts';
export type { KeyStatistics } from './plan/statistics.ts';
export { checkLookup, IndexNotReadyError } from './plan/table-plan.ts';
export { describeRow } from '@holdfast/wire';
