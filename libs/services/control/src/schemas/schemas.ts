import type { KeyspaceId } from '@holdfast/io';
import type { CallOptions } from '@holdfast/transport';
import type { SchemaViolation } from '@holdfast/wire';
import type { KeyspaceSchema, ViolationPage as ViolationPageShape } from '@holdfast/transport/api';
import type { DefinitionOptions, ConditionalOptions } from '../cluster-records.ts';

/** A JSON Schema of draft 2020-12, or its JSON text, in which numbers can have any precision. */
export type JsonSchema = object | boolean | string;

/** A stored row that a schema does not allow. */
export interface RowViolation extends SchemaViolation {
  /** A key that is not UTF-8 is `base64url:` and its bytes. */
  readonly key: string;
}

/** The result of checking stored rows against a schema. */
export interface CheckedRows extends Omit<ViolationPage, 'next'> {}

/** The schema of a keyspace, with the result of its validation so far. */
export interface SchemaInfo extends Omit<KeyspaceSchema, 'schema'> {
  readonly schema: object | boolean;
  /** The schema as JSON text, with the exact digits of its numbers. */
  readonly source: string;
}

/** One page of a check. It lists all of its invalid rows. */
export interface ViolationPage extends ViolationPageShape {}

/** The options of {@link Schemas.check}. */
export interface CheckOptions extends CallOptions {
  /** For a dry run: the schema to check against. Default: that of the keyspace. */
  readonly schema?: JsonSchema | undefined;
  /** `next` of the previous page. */
  readonly after?: string | undefined;
}

/**
 * The JSON Schemas of keyspaces. Administrators of a keyspace change its schema, and readers of all its keys can see it.
 *
 * Every method throws a HoldfastError, `HF_KEYSPACE_NOT_FOUND` among others. The deadline applies to each step. A change that fails
 * after it has been recorded has the outcome `unknown`, and gateways complete it.
 */
export interface Schemas<Keyspace = string> {
  /**
   * Sets or replaces the schema. When this resolves, every write that would store a violating value fails with
   * `HF_SCHEMA_VIOLATION`. It also checks up to 10,000 existing rows, and gateways check the others in the background. With the
   * schema that the keyspace already has, it is the same as {@link validate}.
   *
   * @throws HoldfastError `HF_SCHEMA_INVALID`; `HF_UNSUPPORTED` for a leaderless keyspace; `HF_CONFLICT` if another change overtakes it, or if it
   * would change the type of a field of an index or a feed
   */
  set(keyspace: Keyspace, schema: JsonSchema, options?: ConditionalOptions): Promise<SchemaInfo>;
  /** The schema of a keyspace and the state of its validation; undefined if it has none. */
  describe(keyspace: Keyspace, options?: CallOptions): Promise<SchemaInfo | undefined>;
  /** Removes the schema, if there is one. @throws HoldfastError `HF_CONFLICT` if an index or a feed takes the type of a field from it */
  delete(keyspace: Keyspace, options?: DefinitionOptions): Promise<void>;
  /**
   * Checks up to 10,000 more rows, and leaves the others to the gateways. After a validation that has found invalid rows, it begins
   * again, so call it when they are repaired.
   *
   * @throws HoldfastError `HF_SCHEMA_NOT_FOUND`
   */
  validate(keyspace: Keyspace, options?: CallOptions): Promise<SchemaInfo>;
  /**
   * Lists invalid rows, and changes nothing. A page ends after 100 invalid rows or 10,000 rows, or earlier if they are large.
   *
   * @throws HoldfastError `HF_SCHEMA_INVALID`, `HF_SCHEMA_NOT_FOUND`
   */
  check(keyspace: Keyspace, options?: CheckOptions): Promise<ViolationPage>;
}

/** {@link Schemas} over connections to the nodes, which also takes the ids of keyspaces. */
export interface DirectSchemas extends Schemas<string | KeyspaceId> {
  /**
   * Completes interrupted changes, and continues each validation by a bounded amount. Any number of clients can call it at the same
   * time, and gateways do so regularly.
   *
   * @returns whether work remains that no other client is doing
   */
  settle(options?: CallOptions): Promise<boolean>;
}
