import { equalPaths, formatPath, type JsonPath } from './json-path.ts';

/** Maximum number of fields of one index. */
export const INDEX_FIELDS_MAX = 8;

interface IndexField {
  readonly path: JsonPath;
  /** In descending order. */
  readonly descending: boolean;
}

/** The fields by which an index sorts rows. Rows with equal values are in key order. */
export type IndexFields = readonly IndexField[];

/** Fields that are not valid for an index. */
export class DefinitionError extends Error {
  override readonly name = 'DefinitionError';
}

/** @throws DefinitionError for no fields, too many fields, or a repeated path */
export function checkFields(fields: IndexFields): void {
  if (fields.length === 0) throw new DefinitionError('an index has at least one field');
  if (fields.length > INDEX_FIELDS_MAX) {
    throw new DefinitionError(`an index has ${fields.length} fields, the limit is ${INDEX_FIELDS_MAX}`);
  }
  for (const [i, { path }] of fields.entries()) {
    if (fields.findIndex((other) => equalPaths(other.path, path)) < i) {
      throw new DefinitionError(`the field ${formatPath(path)} stands twice in the index`);
    }
  }
}
