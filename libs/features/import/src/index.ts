export { COLUMN_TYPES, type ColumnType } from './column-types.ts';
export {
  chooseColumn,
  chooseColumns,
  type Column,
  type CsvOptions,
  describeDoubt,
  inferColumns,
  type InferredColumn,
  readCsvRecords,
} from './csv-documents.ts';
export {
  createKeyPrefix,
  findField,
  type KeyedDocument,
  type KeyRule,
  toDocuments,
  toKey,
} from './documents.ts';
export { fromExtendedJson, refuseExtendedJson } from './extended-json.ts';
export {
  detectFormat,
  detectImportFormat,
  type Format,
  FORMATS,
  InputError,
  prepend,
  type Unreadable,
} from './input.ts';
export { type JsonRecord, listMembers, readJsonRecords, splitArray } from './json-records.ts';
export type { CsvDialect } from './csv-dialect.ts';
export { CsvWriter } from './csv-writer.ts';
export { Blocks, mapRecords, readBlocks } from './blocks.ts';
export { parseCsv } from './parse-csv.ts';
export { parseTime } from './parse-time.ts';
export {
  type Counted,
  type Refusal,
  type WriteFailure,
  type WriteOutcome,
  writeRows,
  type WriteRowsOptions,
} from './write-rows.ts';
