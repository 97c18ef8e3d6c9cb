export { type Collation, COLLATIONS } from './collation.ts';
export { computingSteps } from './computed-value.ts';
export {
  CONDITION_PATHS_MAX,
  CONDITION_SPANS_MAX,
  decodeDefinition,
  type DefinitionJson,
  encodeDefinition,
  verifyDefinition,
} from './definition-json.ts';
export {
  checkFields,
  DefinitionError,
  formatCollated,
  formatIndexExpression,
  formatIndexField,
  INDEX_FIELDS_MAX,
  type IndexCondition,
  type IndexDefinition,
  type IndexExpression,
  type IndexFields,
  isComputed,
  parseIndexExpression,
  parseIndexField,
  splitSteps,
} from './definition.ts';
export {
  diffEntries,
  elementSpace,
  EntryMaker,
  EntryValue,
  findSpelling,
  furtherElements,
  type IndexEntry,
  VALUE_SPACE,
} from './entries.ts';
export { BulkEntryMaker } from './bulk-entry-maker.ts';
export { FieldReader } from './field-reader.ts';
export { GLOBAL_ELEMENTS_MAX, GlobalEntries, isCutInGlobalIndex, toGlobalSpans } from './global-entries.ts';
export { type IndexedDocument, IndexedPaths } from './indexed-document.ts';
export { type Instant, parseInstant } from './instant.ts';
export { formatPath, type JsonPath, parsePath, PathError, quoteName } from './json-path.ts';
export { decimalText, OrderedReader } from './ordered-reader.ts';
export { ORDERED_BYTES_MAX, OrderedWriter, Tag } from './ordered-writer.ts';
export {
  ALL_KEYS,
  entriesWithPrefix,
  EVERYTHING,
  intersectSpans,
  isOneValue,
  joinSpans,
  keysIn,
  MISSING,
  NOT_NULL,
  PRESENT_TIMES,
  rowsIn,
  spanFrom,
  spanOfPrefix,
  spanOfType,
  spanUpTo,
  typeSpan,
} from './span.ts';
export { isTextFunction, TEXT_FUNCTIONS } from './text-functions.ts';
export { toUniqueKey, UNIQUE_COMPOUND_BYTES_MAX, UNIQUE_VALUES_MAX, UniqueValues } from './unique-values.ts';
