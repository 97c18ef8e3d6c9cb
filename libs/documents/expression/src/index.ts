export { CONDITION_PROGRAM, matchesCondition } from './apply/condition.ts';
export { ANSWER_PROGRAM, compileRowQuery, givesSameAnswer, type RowQuery } from './apply/row-answer.ts';
export { encodeRowFilter, isAmong, RowFilter } from './apply/row-filter.ts';
export {
  buildNewDocument,
  buildProposedDocument,
  type FieldChanges,
  RowUpdater,
  type Update,
} from './apply/row-update.ts';
export {
  KEY_WRITE_ROWS_MAX,
  type Change,
  CHANGE_PROGRAM,
  FIELDS_MAX,
  MUST_MATCH,
  ROW_CHANGES_MAX,
  StatementPatcher,
  toGuard,
  withoutDeleteStatements,
} from './apply/statement-patch.ts';
export { mayReadRevisions, verifyPrograms } from './apply/verify.ts';
export { compileAssignment } from './evaluate/assignment.ts';
export { MIRRORED } from './evaluate/compare.ts';
export { Compiler, type Evaluate, type Test, type Write } from './evaluate/compiler.ts';
export { MismatchError, notKeyError, notTimeError } from './evaluate/mismatch-error.ts';
export { compareOrders, ORDER_BYTES_MAX, RowOrder } from './evaluate/row-order.ts';
export { FieldList, type Row, RowView } from './evaluate/row-view.ts';
export { PATCH_OPERATIONS } from './patch/json-patch-parser.ts';
export type { FindPrecision } from './patch/json-patch.ts';
export { PatchError } from './patch/patch-error.ts';
export {
  applyPatch,
  ASSIGN_VERSION,
  checkPatch,
  createDocumentBudget,
  DOCUMENT_STEPS_MAX,
  findPatchVersion,
} from './patch/patch.ts';
export { FieldError } from './value/field-error.ts';
export {
  countUpTo,
  FLAG,
  listOf,
  oneOf,
  optional,
  ProgramError,
  recordOf,
  TEXT,
  variantOf,
} from './program/codec.ts';
export { stepsOfExpressions } from './program/expression-steps.ts';
export {
  type AggregateName,
  ALL_ELEMENTS,
  type Assignment,
  type ColumnName,
  COLUMNS,
  type ComparisonOperator,
  type Expression,
  type ExpressionType,
  findCollation,
  findElementCollation,
  KEY_BYTES,
  LEASE_ID,
  literal,
  type OrderItem,
  type Placeholder,
  type Step,
  UNNEST_VARIABLES,
  UnnestVariable,
  VALUE_TYPES,
  type ValueType,
  isUnchecked,
  withoutTimeCast,
} from './program/expression.ts';
export {
  EXPRESSION,
  EXPRESSIONS,
  FIELD_STEPS_MAX,
  findCallProblem,
  ORDER,
  REPLICATED_INSTRUCTIONS,
} from './program/instructions.ts';
export { findPrecision, TYPED_VERSION, UNTYPED_VERSION, withDecimalMark } from './program/meaning.ts';
export { findExpression, listConjuncts, listOperands, mapOperands } from './program/operands.ts';
export {
  fitsPlaceholder,
  isNullLiteral,
  type Literal,
  literalType,
  placeholderLiteral,
} from './program/placeholder.ts';
export { fromProgramJson, PROGRAM_BYTE_STEPS, toProgramJson, unlessInvalid } from './program/program.ts';
export { ARITHMETIC_OPERATORS, type ArithmeticOperator, createCalculator } from './value/arithmetic.ts';
export { CostError } from './value/cost-error.ts';
export {
  add,
  DIGITS_APART_MAX,
  DIGITS_MAX,
  multiply,
  negate,
  type Numeric,
  numericText,
  parseNumeric,
} from './value/decimal.ts';
export { isArray, listElements, visitElements } from './value/elements.ts';
export { ExactSum } from './value/exact-sum.ts';
export { CAST_TARGETS, type CastType, FUNCTIONS } from './value/functions.ts';
export { bytesToGroupKey, GroupKeyMap, toGroupKey } from './value/group-key.ts';
export { INTERVAL_CHAR_STEPS, parseCalendarInterval, parseInterval } from './value/interval.ts';
export { LikePattern, PATTERN_CHARS_MAX } from './value/like.ts';
export { Pacer, type Pacing, RequestPacing, TURN_STEPS } from './value/pacer.ts';
export { callFunction } from './value/scalar-function.ts';
export { stepsOfScan, TIME_STEPS, valueSteps } from './value/steps.ts';
export { toInstant, TRUNCATION_UNITS } from './value/time-functions.ts';
export {
  countElements,
  elementTypes,
  isNull,
  isNumeric,
  JsonText,
  toJsonText,
  toOrderedBytes,
  typeName,
  type TypeName,
  type Value,
  valueOfJson,
} from './value/value.ts';
export { STEPS_MAX, WorkBudget } from './value/work-budget.ts';
