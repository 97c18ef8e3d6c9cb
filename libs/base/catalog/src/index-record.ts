import { decodeJsonObject, encodeUtf8, type KeyInterval, utf8 } from '@holdfast/io';
import type { DefinitionJson } from '@holdfast/index';

/** Bytes of the name of an index, all ASCII. */
export const INDEX_NAME_BYTES_MAX = 64;
/**
 * Indexes of one keyspace.
 *
 * Every write of a row updates all of them.
 */
export const KEYSPACE_INDEXES_MAX = 32;

/** An index in the system keyspace, as JSON. */
export interface IndexRecord {
  /** Never used again. */
  readonly id: number;
  /** Id of its keyspace. */
  readonly keyspace: number;
  readonly name: string;
  /** Paths into the documents or expressions, with `+` for ascending and `-` for descending order. */
  readonly fields: readonly string[];
  /** The condition of a partial index, in SQL. */
  readonly where?: string | undefined;
  /** What the fields and the condition meant when the index was created. Their text is kept for people. */
  readonly compiled: DefinitionJson;
  /**
   * `defining`: some ranges may not have it yet. `active`: all ranges have it and build it. `dropping`: some ranges may
   * still have it. `failed`: a range has rejected it.
   */
  readonly state: IndexRecordState;
  /** The reason of `failed`. With `active`: why the last rebuild failed. */
  readonly reason?: string | undefined;
  /** Unique or global: the id of the keyspace that the index uses for itself. No keyspace of a client has it. */
  readonly claims?: number | undefined;
  /** Its claims are its entries, and several rows can have the same values. */
  readonly isGlobal?: true | undefined;
  /**
   * Unique: its build fails at JSON that is stored without its media type. Indexes of 0.1.0 lack it, so that they stay in force through
   * restores and recoveries.
   */
  readonly checksTypes?: true | undefined;
  /** With `claims`: complete in every range, so it cannot fail any more. */
  readonly isBuilt?: boolean | undefined;
  /** Unique: it is being rebuilt after a recovery, or that has failed. See {@link awaitsRecovery}. */
  readonly isRecovering?: true | undefined;
  /**
   * The index before a rebuild, which the ranges may still have. A unique one is kept until the new one is complete. With
   * `isBuilt`, this is the index to drop, which can also be a rebuild that has failed. `mayLackClaims`: it is from before a
   * recovery, so it cannot take the place of a rebuild that fails.
   */
  readonly replaces?: (Pick<IndexRecord, 'id' | 'claims'> & { readonly mayLackClaims?: true }) | undefined;
}

const STATES = ['defining', 'active', 'dropping', 'failed'] as const;
type IndexRecordState = (typeof STATES)[number];

const PREFIX = 'index/';
/** Counts the used ids. */
export const INDEX_COUNTER_KEY = utf8('index-ids');

/** Interval of the records, by keyspace and name: `[start, end)`. */
export const INDEX_RECORDS = { start: utf8(PREFIX), end: utf8('index0') } as const;

export function indexRecordInterval(keyspace: number): KeyInterval {
  return { start: utf8(`${PREFIX}${keyspace}/`), end: utf8(`${PREFIX}${keyspace}0`) };
}

export function indexRecordKey({ keyspace, name }: Pick<IndexRecord, 'keyspace' | 'name'>): Uint8Array {
  return utf8(`${PREFIX}${keyspace}/${name}`);
}

/** 1 to INDEX_NAME_BYTES_MAX letters, digits, `_`, `-`; a letter or digit first. */
export function isIndexName(name: string): boolean {
  return name.length <= INDEX_NAME_BYTES_MAX && /^[A-Za-z0-9][A-Za-z0-9_-]*$/.test(name);
}

/**
 * Whether a unique index has not held since a recovery, so that its keyspace must not get new values.
 *
 * @param revision of the record
 * @param recoveredAt see `Membership.recoveredAt`
 */
export function awaitsRecovery(record: IndexRecord, revision: number, recoveredAt: number): boolean {
  const { claims, isGlobal, state, isRecovering, isBuilt } = record;
  if (claims === undefined || isGlobal === true || state === 'dropping') return false;
  return (isRecovering === true && isBuilt !== true) || (state !== 'failed' && revision < recoveredAt);
}

export function encodeIndexRecord(record: IndexRecord): Uint8Array {
  return utf8(JSON.stringify(record));
}

/** Undefined when the bytes are not a record. */
export function decodeIndexRecord(bytes: Uint8Array): IndexRecord | undefined {
  const json = decodeJsonObject(bytes) as Partial<IndexRecord> | undefined;
  const { id, keyspace, name, fields, where, compiled, state, reason, claims, isGlobal, isBuilt, replaces } =
    json ?? {};
  if (!isId(id) || !isId(keyspace) || typeof name !== 'string' || !isTexts(fields)) return undefined;
  if (compiled === undefined || state === undefined || !STATES.includes(state)) return undefined;
  return {
    id,
    keyspace,
    name,
    fields,
    ...(where !== undefined && { where }),
    compiled,
    state,
    reason,
    ...(isId(claims) && { claims }),
    ...(isGlobal === true && { isGlobal }),
    ...(json?.checksTypes === true && { checksTypes: true }),
    ...(isBuilt === true && { isBuilt }),
    ...(json?.isRecovering === true && { isRecovering: true }),
    ...(isId(replaces?.id) && { replaces }),
  };
}

/** A change of an index in a range: the value of an operation of kind `index`. */
export type IndexRequest =
  | {
      readonly do: 'define';
      readonly id: number;
      readonly name: string;
      /** See {@link IndexRecord.compiled}. The leader verifies it. */
      readonly compiled: unknown;
      /** See {@link IndexRecord.claims}. */
      readonly claims?: number | undefined;
      readonly isGlobal?: true | undefined;
      readonly checksTypes?: true | undefined;
    }
  | { readonly do: 'drop'; readonly id: number };

export function encodeIndexRequest(request: IndexRequest): Uint8Array {
  return encodeUtf8(JSON.stringify(request)) ?? utf8('');
}

/** Undefined when the bytes are not a request. */
export function decodeIndexRequest(bytes: Uint8Array): IndexRequest | undefined {
  const json = decodeJsonObject(bytes) as { readonly [name: string]: unknown } | undefined;
  const { do: kind, id, name, compiled, claims, isGlobal, checksTypes } = json ?? {};
  if (!isId(id)) return undefined;
  if (kind === 'drop') return { do: kind, id };
  if (kind !== 'define' || typeof name !== 'string' || !isIndexName(name)) return undefined;
  return {
    do: kind,
    id,
    name,
    compiled,
    ...(isId(claims) && { claims }),
    ...(isGlobal === true && { isGlobal }),
    ...(checksTypes === true && { checksTypes }),
  };
}

function isId(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= 0xffff_ffff;
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string' && /^[+-]/.test(item));
}
