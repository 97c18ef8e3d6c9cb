export { createDefinition, SCHEMA_BYTES_MAX, type SchemaDefinition } from './definition.ts';
export { JsonType } from './schema-node.ts';
export { SchemaError } from './schema-error.ts';
export { Schema, type Verdict, type Violation } from './schema.ts';
