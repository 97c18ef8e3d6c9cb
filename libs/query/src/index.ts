export { changedDocument, type ChangePlan, planChange } from './change/change-plan.ts';
export { type FoundRow, buildNewDocument, readFoundRow } from './change/row-change.ts';
export { FieldError } from './change/set-field.ts';
export { isJsonType } from './evaluate/json-type.ts';
export type { Row } from './evaluate/row-view.ts';
export type { PartialGroup } from './execute/groups.ts';
export { gather, type Place, type PlacePage, type PlaceRequest } from './execute/gather.ts';
export { CostError } from './value/cost-error.ts';
export {
  AccessGoneError,
  isInKeyOrder,
  type Page,
  type PageRequest,
  type PageWork,
  type ResumePoint,
  SelectRunner,
} from './execute/page.ts';
export { RESULT_CHARS_ENOUGH } from './execute/result-size.ts';
export type { EntryCursor, RowCursor, Source } from './execute/source.ts';
export { type ResultRow, sizeOfRow } from './execute/top-rows.ts';
export { type Pacing, TURN_STEPS, Pacer } from './execute/pacer.ts';
export type {
  DeleteStatement,
  Expression,
  ParsedQuery,
  SelectStatement,
  Statement,
  UpdateStatement,
} from './language/ast.ts';
export { COLUMNS } from './language/ast.ts';
export { beginsWithExplain, beginsWithWrite, parseQuery } from './language/parse-query.ts';
export { QueryError } from './language/query-error.ts';
export { QUERY_CHARS_MAX } from './language/token-stream.ts';
export type { AccessPath, IndexPath, PlanningContext, UsableIndex } from './plan/path-types.ts';
export { explainPlan, type PlanStep } from './plan/explain.ts';
export {
  decodeJointAnswer,
  encodeJointAnswer,
  type JointAnswer,
  NO_RESULTS,
} from './message/multi-range-response.ts';
export {
  decodePageAnswer,
  encodePageAnswer,
  type PageAnswer,
  type PageCost,
} from './message/page-response.ts';
export {
  type RequestedRange,
  decodeQueryRequest,
  encodeQueryRequest,
  parseBindings,
  isMultiRangeRequest,
  JOINT_RANGES_MAX,
  parseObject,
  PARAMETERS_MAX,
  type QueryRequest,
  QueryRequestError,
  type SentStatement,
} from './message/query-request.ts';
export { type PlannedStatement, planStatement, type StatementKind } from './plan/plan-statement.ts';
export { deriveRowKeys } from './plan/row-keys.ts';
export { planSelect, type SelectPlan } from './plan/select-plan.ts';
export type { KeyStatistics } from './plan/statistics.ts';
export { type Value, valueOfJson } from './value/value.ts';
export { STEPS_MAX, WorkBudget } from './value/work-budget.ts';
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
  sumOfChanges,
} from './coordinator/statement.ts';
