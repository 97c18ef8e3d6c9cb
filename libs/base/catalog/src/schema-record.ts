import { decodeJsonObject, utf8 } from '@holdfast/io';
import type { KeySchema, SchemaDefinition } from '@holdfast/schema';
import type { SchemaViolation } from '@holdfast/wire';

/** The schema of a keyspace in the system keyspace, as JSON. */
export interface SchemaRecord {
  /** Id of its keyspace. */
  readonly keyspace: number;
  /** Absent: the schema is being removed. */
  readonly definition?: SchemaDefinition | undefined;
  /**
   * The version that all ranges enforce. Absent while some may not have it: the version then is the revision of this record, so
   * versions increase even across a restore or a recovery.
   */
  readonly version?: number | undefined;
  /** Without `version`: what is put back if a range has no room for the definition. */
  readonly previous?: SchemaDefinition | undefined;
  /** Without `version`: some ranges have enforced no version since a recovery. */
  readonly isRecovering?: true | undefined;
  /** Of the last complete validation against this version. */
  readonly findings?: SchemaFindings | undefined;
}

/** What a validation has found in the rows. */
export interface SchemaFindings {
  /** Rows that were checked. */
  readonly rows: number;
  readonly invalidRows: number;
  /** Of the first invalid rows. Keys are hexadecimal. */
  readonly violations: readonly (SchemaViolation & { readonly key: string })[];
}

/** Exists while a schema is being applied or validated, so that finding unfinished work does not read every schema. */
export interface SchemaProgress extends SchemaFindings {
  readonly keyspace: number;
  /** The first key that was not checked, in hexadecimal. */
  readonly next: string;
}

/** The schema of a keyspace in a range: the value of an operation of kind `schema`, and of its entry in the log. */
export interface SchemaChange {
  /** A range ignores a change unless it is newer than what it has. */
  readonly version: number;
  /** Absent: the keyspace has no schema. */
  readonly definition?: SchemaDefinition | undefined;
}

/** The schema of a table that has none of its own, which only carries the rule for its key. Callers do not see it. */
export const ANY_ITEM: SchemaDefinition = { text: '{"$comment":"any item of a table"}' };

/** Interval of the records: `[start, end)`. */
export const SCHEMA_RECORDS = { start: utf8('schema/'), end: utf8('schema0') } as const;
/** Interval of the {@link SchemaProgress} records. */
export const SCHEMA_PROGRESS_RECORDS = {
  start: utf8('schema-progress/'),
  end: utf8('schema-progress0'),
} as const;

export function schemaRecordKey(keyspace: number): Uint8Array {
  return utf8(`schema/${keyspace}`);
}

/**
 * The transaction that creates an index or a feed checks the record of the schema, and writes this key. A change of the schema checks
 * this key, and writes the record. So of two concurrent ones, one sees the other.
 */
export function schemaUsersKey(keyspace: number): Uint8Array {
  return utf8(`schema-users/${keyspace}`);
}

export function schemaProgressKey(keyspace: number): Uint8Array {
  return utf8(`schema-progress/${keyspace}`);
}

/**
 * Whether some ranges may lack a schema because of a recovery, so that its keyspace must not get new values.
 *
 * @param revision of the record
 * @param recoveredAt see `Membership.recoveredAt`
 */
export function schemaAwaitsRecovery(record: SchemaRecord, revision: number, recoveredAt: number): boolean {
  const { definition, version = revision, isRecovering } = record;
  return definition !== undefined && (isRecovering === true || version < recoveredAt);
}

/** The progress before the first row. */
export function initialProgress(keyspace: number): SchemaProgress {
  return { keyspace, next: '', rows: 0, invalidRows: 0, violations: [] };
}

export function encodeSchemaJson(json: SchemaRecord | SchemaProgress | SchemaChange): Uint8Array {
  return utf8(JSON.stringify(json));
}

/** Undefined when the bytes are not a record. */
export function decodeSchemaRecord(bytes: Uint8Array): SchemaRecord | undefined {
  const json: Partial<SchemaRecord> | undefined = decodeJsonObject(bytes);
  return typeof json?.keyspace === 'number' ? (json as SchemaRecord) : undefined;
}

/** Undefined when the bytes are not a record. */
export function decodeSchemaProgress(bytes: Uint8Array): SchemaProgress | undefined {
  const json: Partial<SchemaProgress> | undefined = decodeJsonObject(bytes);
  return typeof json?.keyspace === 'number' && typeof json.next === 'string'
    ? (json as SchemaProgress)
    : undefined;
}

/** Undefined when the bytes are not a change. The result has no other members than those of its type. */
export function decodeSchemaChange(bytes: Uint8Array): SchemaChange | undefined {
  const { version, definition } = (decodeJsonObject(bytes) ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof version !== 'number' || !Number.isSafeInteger(version) || version <= 0) return undefined;
  if (definition === undefined) return { version };
  const { text, unicode, key } = (definition ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof text !== 'string' || !(unicode === undefined || isTextRecord(unicode))) return undefined;
  if (key !== undefined && !isKeySchema(key)) return undefined;
  const attributes = key?.map(({ name, type }) => ({ name, type }));
  return {
    version,
    definition: { text, ...(unicode && { unicode }), ...(attributes && { key: attributes }) },
  };
}

function isKeySchema(value: unknown): value is KeySchema {
  const isAttribute = (one: unknown): boolean =>
    isTextRecord(one) &&
    /^[SNB]$/.test(one['type']) &&
    one['name']?.length <= 255 &&
    one['name'].isWellFormed();
  return Array.isArray(value) && value.length >= 1 && value.length <= 2 && value.every(isAttribute);
}

function isTextRecord(value: unknown): value is Readonly<Record<string, string>> {
  return (
    typeof value === 'object' &&
    value !== null &&
    Object.values(value).every((one) => typeof one === 'string')
  );
}
