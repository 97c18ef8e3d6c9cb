export type { Row } from './evaluate/row-view.ts';
export { LANGUAGE_WORDS } from './language/language-words.ts';
export { CostError } from './value/cost-error.ts';
export { AccessGoneError, SelectRunner, type PageWork } from './execute/page.ts';
export type { EntryCursor, RowCursor, Source } from './execute/source.ts';
export { RecordingSource } from './execute/read-spans.ts';
export { type Pacing, TURN_STEPS, Pacer } from './execute/pacer.ts';
export { COLUMNS } from './language/ast.ts';
export { classifyStatement } from './language/parse-query.ts';
export {
  type CreateIndexStatement,
  type IndexStatement,
  parseIndexStatement,
} from './language/index-statement.ts';
export { QueryError } from './language/query-error.ts';
export { QUERY_CHARS_MAX, TEXT_STEPS, TokenStream } from './language/token-stream.ts';
export type { AccessPath, IndexPath, PlanningContext } from './plan/path-types.ts';
export { parseIndexCondition } from './plan/index-condition.ts';
export { explainPlan, type PlanStep } from './plan/explain.ts';
export { encodeJointAnswer, type JointAnswer, NO_RESULTS } from './message/multi-range-response.ts';
export { encodePageAnswer, type PageAnswer, type ReadCheck } from './message/page-response.ts';
export {
  decodeQueryRequest,
  encodeQueryRequest,
  parseBindings,
  isMultiRangeRequest,
  PARAMETERS_MAX,
  type QueryRequest,
  QueryRequestError,
  type SentStatement,
} from './message/query-request.ts';
export { type ChangeOutline, outlineChange } from './plan/change-outline.ts';
export { type Token, tokenize } from './language/token.ts';
export { planStatement } from './plan/plan-statement.ts';
export { listResultColumns } from './plan/result-columns.ts';
export { checkLookup, IndexNotReadyError } from './plan/table-plan.ts';
export type { SelectPlan } from './plan/select-plan.ts';
export type { KeyStatistics } from './plan/statistics.ts';
export { deriveRowKeys } from './plan/row-keys.ts';
export { ATOMIC_ROWS_MAX } from './language/change-parser.ts';
export type { GlobalIndexes } from './coordinator/global-lookup.ts';
export { GLOBAL_ROWS_MAX, type GlobalIndex } from './plan/global-path.ts';
export { QueryCoordinator } from './coordinator/query-coordinator.ts';
export { encodeStatementCursor } from './coordinator/statement-cursor.ts';
export { findOperation } from './coordinator/statement-record.ts';
export {
  type ChangedRows,
  type GrantedRows,
  STATEMENT_ROWS_MAX,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  type TransactionEffects,
  type TransactionState,
  mayHaveChanged,
  sumOfChanges,
} from './coordinator/statement.ts';
export {
  decodeFieldCondition,
  encodeFieldCondition,
  type FieldCondition,
  matchesCondition,
  readsExpiryOrLease,
} from './patch/field-condition.ts';
export { applyPatch, checkPatch, createDocumentBudget } from './patch/patch.ts';
export { encodeRowFilter, RowFilter } from './patch/row-filter.ts';
export { StatementPatcher, type StatementEffect } from './patch/statement-patch.ts';
export { PatchError, type PatchFailure } from './patch/patch-error.ts';
export type { WorkBudget } from './value/work-budget.ts';
export { DOCUMENT_STEPS_MAX } from './patch/patch.ts';
export type { FieldCatalog } from './coordinator/check-fields.ts';
export type { NamedField } from './language/ast.ts';
