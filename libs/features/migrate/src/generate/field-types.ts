import { DefinitionError } from '@holdfast/index';
import {
  compileIndexDefinition,
  forStoredDefinitions,
  type KeyspaceSchema,
  toKeyspaceSchema,
} from '@holdfast/query';
import { createDefinition, SchemaError } from '@holdfast/schema';
import { badRequest } from '@holdfast/wire';
import { ANY_MEMBER, type Shapes } from './schema-shape.ts';
import { formatSubject, parseCreateIndex } from './sql-text.ts';

/**
 * Tells what a schema makes of indexes: which of their fields are times, and which values their conditions select. A cluster refuses a
 * change of the schema that would alter this for an existing index.
 *
 * @param schema JSON text, or undefined for a keyspace without one
 * @returns for a `CREATE INDEX` statement, a text that is equal for all schemas under which it means the same
 * @throws HoldfastError `HF_BAD_REQUEST` if a generated schema exceeds a limit
 */
export function createIndexDescriber(schema: string | undefined): (statement: string) => string {
  const types = compile(schema);
  return (statement) => {
    const { fields, where, keyspace } = parseCreateIndex(statement);
    try {
      const written = { fields: fields.map(({ path }) => `+${path}`), where };
      return JSON.stringify(compileIndexDefinition(written, keyspace, types));
    } catch (error) {
      if (!(error instanceof DefinitionError)) throw error;
      return error.message;
    }
  };
}

/**
 * The subjects of the fields that are times in a model, but not in the schema under which its version of the application runs.
 *
 * @throws HoldfastError as {@link createIndexDescriber} and {@link Shapes}
 */
export function listUntypedTimes(
  keyspace: string,
  [model, running]: readonly [string | undefined, string | undefined],
  shapes: Shapes,
): readonly string[] {
  if (model === undefined || model === running) return [];
  const [declared, actual] = [model, running].map(compile);
  const paths = shapes
    .listTimes(model)
    .filter((path) => declared.findType(path) === 'time' && actual.findType(path) !== 'time');
  return paths.map((path) =>
    formatSubject(
      keyspace,
      path.map((step) => (step === ANY_MEMBER ? null : step)),
    ),
  );
}

function compile(schema: string | undefined): KeyspaceSchema {
  try {
    return forStoredDefinitions(
      toKeyspaceSchema(schema === undefined ? undefined : createDefinition(schema)),
    );
  } catch (error) {
    throw error instanceof SchemaError
      ? badRequest(`a generated schema is invalid: ${error.message}`)
      : error;
  }
}
