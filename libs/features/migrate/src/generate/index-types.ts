import { DefinitionError, parseIndexField } from '@holdfast/index';
import { compileIndexCondition, NO_SCHEMA, toFieldTypes } from '@holdfast/query';
import { createDefinition, Schema, SchemaError } from '@holdfast/schema';
import { badRequest } from '@holdfast/wire';
import type { FieldPath } from './schema-shape.ts';
import { parseCreateIndex, toIndexedPath } from './sql-text.ts';

/**
 * Tells what a schema makes of indexes: which of their fields are times, and which values their conditions select. A cluster refuses a
 * change of the schema that would alter this for an existing index.
 *
 * @param schema JSON text, or undefined for a keyspace without one
 * @returns for a `CREATE INDEX` statement, a text that is equal for all schemas under which it means the same
 * @throws HoldfastError `HF_BAD_REQUEST` if a generated schema exceeds a limit
 */
export function createIndexDescriber(schema: string | undefined): (statement: string) => string {
  const compiled = schema === undefined ? undefined : compile(schema);
  const isTime = (path: FieldPath): boolean => compiled?.isTime(path.map((step) => step ?? true)) === true;
  const types = toFieldTypes(() => ({ ...NO_SCHEMA, isTime }));
  return (statement) => {
    const index = parseCreateIndex(statement);
    const times = index.fields.map(({ path: text }) => {
      const [{ functions, collation, steps }, path] = [parseIndexField(text), toIndexedPath(text)];
      // An index has the elements of an array too.
      return (
        functions === undefined &&
        collation === undefined &&
        (isTime(path) || (steps === undefined && isTime([...path, null])))
      );
    });
    try {
      return JSON.stringify([
        times,
        index.where && compileIndexCondition(index.where, index.keyspace, types).where,
      ]);
    } catch (error) {
      if (!(error instanceof DefinitionError)) throw error;
      return error.message;
    }
  };
}

function compile(schema: string): Schema {
  try {
    return Schema.compile(createDefinition(schema));
  } catch (error) {
    throw error instanceof SchemaError
      ? badRequest(`a generated schema is invalid: ${error.message}`)
      : error;
  }
}
