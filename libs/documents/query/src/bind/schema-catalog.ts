import type { Step } from '@holdfast/expression';
import { formatPath } from '@holdfast/index';
import type { Operation } from '@holdfast/transport';
import { QueryError } from '../language/query-error.ts';
import type { FieldTypes, NamedField } from './bindings.ts';
import type { KeySchema } from '@holdfast/schema';

/** What the binder needs of the schema of one keyspace. */
export interface KeyspaceSchema {
  /** The id of its keyspace. What is bound with it must not reach another keyspace of that name. Undefined: any. */
  readonly keyspaceId?: number | undefined;
  /** If it was read from `meta`: the revision of its record, or 0 if there is none. */
  readonly revision?: number | undefined;
  /** Of a table of DynamoDB: the attributes from which the key of each row follows. */
  readonly key?: KeySchema | undefined;
  isTime(steps: readonly Step[]): boolean;
  declares(member: string): boolean;
  /** False if every row has been validated, and none can have this field. */
  allows(steps: readonly Step[]): boolean;
}

/** A keyspace, and one of its keys whose range the request needs anyway. */
export interface SchemaRequest extends Pick<Operation, 'keyspace' | 'key' | 'consistency' | 'deadlineMs'> {
  /** The result must not come from a cache. */
  readonly isLatest?: boolean;
}

export interface SchemaCatalog {
  /**
   * The schema of a keyspace, with the types of every change that has returned before this call. It is no promise if it is cached.
   *
   * @throws HoldfastError
   */
  get(request: SchemaRequest): KeyspaceSchema | Promise<KeyspaceSchema>;
  /** The name may belong to another keyspace by now. */
  forget(keyspace: SchemaRequest['keyspace']): void;
}

export const NO_SCHEMA: KeyspaceSchema = { isTime: () => false, declares: () => false, allows: () => true };

/** The schemas of a statement, by the names of its keyspaces. */
export type SchemaLookup = (keyspace: string) => KeyspaceSchema;

export function toFieldTypes(schemaOf: SchemaLookup): FieldTypes {
  return {
    isTime: ({ keyspace, steps }) => schemaOf(keyspace).isTime(steps),
    declares: (keyspace, member) => schemaOf(keyspace).declares(member),
    findKey: (keyspace) => schemaOf(keyspace).key,
  };
}

/** Further fields of a statement are not checked, because each can take a pass over the schema. */
const CHECKED_FIELDS = 256;

/**
 * A misspelled field would be missing in every row, and so give a wrong result without an error. A cached schema may lack a new
 * field, so only the error for the latest one counts.
 */
export function findFieldError(
  text: string,
  fields: readonly NamedField[],
  schemaOf: SchemaLookup,
): QueryError | undefined {
  const field = fields.find(
    ({ keyspace, steps }, i) => i < CHECKED_FIELDS && !schemaOf(keyspace).allows(steps),
  );
  if (field === undefined) return undefined;
  const path = formatPath(field.steps).slice(0, 200).toWellFormed();
  return new QueryError(text, field.at, `the schema of ${field.keyspace} allows no field ${path}`);
}
