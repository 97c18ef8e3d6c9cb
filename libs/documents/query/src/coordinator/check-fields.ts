import type { CallOptions } from '@holdfast/transport';
import type { NamedField } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import type { StatementRequest } from './statement.ts';

/** Knows which fields the rows of keyspaces cannot have. */
export interface FieldCatalog {
  /** The first of these fields that no row of its keyspace can have; undefined if all may exist, or if that is not known. */
  findImpossible(fields: readonly NamedField[], options: CallOptions): Promise<NamedField | undefined>;
}

/** A misspelled field would be missing in every row, and so give a wrong result without an error. @throws QueryError */
export async function checkFields(
  catalog: FieldCatalog | undefined,
  fields: readonly NamedField[],
  { text, cursor, revision = 0, deadlineMs }: StatementRequest,
): Promise<void> {
  // An earlier revision can have rows of an earlier schema.
  if (catalog === undefined || fields.length === 0 || cursor !== undefined || revision !== 0) return;
  const field = await catalog.findImpossible(fields, { deadlineMs });
  if (field === undefined) return;
  const path = field.steps
    .map((step) => (typeof step === 'string' ? `.${step}` : `[${step ?? '*'}]`))
    .join('');
  const reason = `the schema of ${field.keyspace} allows no field ${path.replace(/^\./, '').slice(0, 200).toWellFormed()}`;
  throw new QueryError(text, field.at, reason);
}
