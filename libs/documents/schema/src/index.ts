export { createDefinition, SCHEMA_BYTES_MAX, type SchemaDefinition } from './definition.ts';
export { KEYWORDS } from './compile.ts';
export { FORMATS } from './formats.ts';
export { ANY_TYPE, JsonType } from './schema-node.ts';
export { SchemaError } from './schema-error.ts';
export { Schema, type Verdict, type Violation } from './schema.ts';
export {
  findRowKey,
  formatPartitionKey,
  formatRowKey,
  formatSortKey,
  HEX_MEMBER,
  type KeyAttribute,
  type KeySchema,
  type KeyValue,
  PARTITION_KEY_BYTES_MAX,
  SORT_KEY_BYTES_MAX,
} from './key-rule.ts';
