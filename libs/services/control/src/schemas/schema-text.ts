import { stringifyExactJson } from '@holdfast/json';
import { HoldfastError } from '@holdfast/wire';
import type { JsonSchema } from './schemas.ts';

/**
 * The JSON text of a schema.
 *
 * @throws HoldfastError `HF_SCHEMA_INVALID` for a value that JSON cannot represent, such as a limit of `Infinity`
 */
export function toSchemaText(schema: JsonSchema): string {
  try {
    return typeof schema === 'string' ? schema : (stringifyExactJson(schema, true) ?? '');
  } catch (cause) {
    const detail = `the schema has no JSON form: ${cause instanceof Error ? cause.message : ''}`;
    throw new HoldfastError('HF_SCHEMA_INVALID', { detail, cause });
  }
}
