import { concatBytes, decodeUtf8, EMPTY_BYTES, prefixEnd, utf8 } from '@holdfast/io';
import { Consistency, HoldfastError, KEY_BYTES_MAX, invalidCursor } from '@holdfast/wire';
import type { CursorCipher } from '../../core/cursors/cursor-cipher.ts';
import { readBase64Key, parseKeyspaceName } from '../keys/key-target.ts';
import { Query } from '../query.ts';
import { type ReadLevel, readLevel, single } from '../../core/request-options.ts';
import { decodeCursor, encodeCursor, type Position } from './cursor.ts';

/** Maximum number of rows of one JSON page. */
export const LIST_ROWS_MAX = 1000;
export const LIST_ROWS_DEFAULT = 100;
/** Maximum number of keys that one batch of a deletion removes. */
export const DELETE_KEYS_MAX = 10_000;
export const DELETE_KEYS_DEFAULT = 1000;
/** Maximum number of keys that one batch of a count has. */
export const COUNT_KEYS_MAX = 1_000_000;

const BOUNDS = ['prefix', 'start', 'end', 'key_encoding', 'limit', 'cursor', 'with_position'];
const LIST_PARAMETERS: ReadonlySet<string> = new Set([
  ...BOUNDS,
  'reverse',
  'keys_only',
  'count_only',
  'consistency',
  'max_staleness',
  'revision',
  'at',
  'snapshot',
]);
const DELETE_PARAMETERS: ReadonlySet<string> = new Set([...BOUNDS, 'consistency']);

/**
 * A listing needs one of these parameters, because clients that remove dot segments send the same request for the value
 * of the key `.`.
 */
const PART = ['prefix', 'start', 'end', 'limit', 'cursor', 'reverse', 'keys_only', 'count_only'];

/** A part of a keyspace. */
export interface Span {
  readonly keyspace: string;
  /** The first key. */
  readonly start: Uint8Array;
  /** The key after the last one; empty = the end of the keyspace. */
  readonly end: Uint8Array;
  /** Whether the query has a bound. */
  readonly bounded: boolean;
  readonly keysAsBase64: boolean;
}

/** The member of a response that says where it continues. */
export type Continuation =
  | { readonly cursor: string }
  | { readonly position: { readonly key_base64url: string; readonly keyspace_id: number } };

export interface ListRequest extends Span {
  /** The query has a `limit` or a `cursor`, so a count may stop before the end. */
  readonly isBatch: boolean;
  readonly limit: number | undefined;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /** False: each range is read in its latest state. */
  readonly isSnapshot: boolean;
  readonly level: ReadLevel;
  /** The position of the given cursor. */
  readonly position: Position | undefined;
  continuationAt(position: Position): Continuation;
}

/**
 * Parses `GET /v1/keyspaces/{ks}/keys?…`.
 *
 * @param meant the request is certainly for a listing, even without parameters.
 * @throws HoldfastError HF_BAD_REQUEST, HF_CURSOR_INVALID, HF_KEY_INVALID, HF_KEY_TOO_LARGE.
 */
export function readListRequest(
  target: string,
  floor: string | readonly string[] | undefined,
  meant: boolean,
  cipher: CursorCipher,
): ListRequest {
  const query = new Query(target, LIST_PARAMETERS);
  if (!meant && !PART.some((name) => query.has(name))) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail:
        'a listing needs bounds: prefix= lists every key; keys such as "." are sent as base64url, with ?key_encoding=base64url',
    });
  }
  const span = readSpan(target, query);
  const reverse = query.flag('reverse');
  const keysOnly = query.flag('keys_only');
  const countOnly = query.flag('count_only');
  if (keysOnly && countOnly) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'keys_only and count_only exclude each other' });
  }
  const level = readLevel(
    {
      consistency: query.text('consistency'),
      max_staleness: query.text('max_staleness'),
      revision: query.text('revision'),
      at: query.text('at'),
    },
    floor,
  );
  const max = countOnly ? COUNT_KEYS_MAX : Number.MAX_SAFE_INTEGER;
  const listing = encodeListing(span, reverse ? 'reverse' : 'forward');
  const cursor = query.text('cursor');
  const position = cursor === undefined ? undefined : decodeCursor(cipher, listing, cursor);
  if (position !== undefined) checkRevision(position, level);
  return {
    ...span,
    isBatch: asksForBatch(query),
    limit: query.has('limit') ? query.count('limit', 1, max) : undefined,
    reverse,
    keysOnly,
    countOnly,
    isSnapshot: !query.has('snapshot') || query.flag('snapshot'),
    level,
    position,
    continuationAt: createContinuation(query, cipher, listing),
  };
}

export interface DeleteRequest extends Span {
  /** As it was sent. */
  readonly consistency: string | undefined;
  /** The query has a `limit` or a `cursor`, so the deletion may stop before the end. */
  readonly isBatch: boolean;
  /** Infinite unless it is a batch. */
  readonly limit: number;
  readonly position: Position | undefined;
  continuationAt(position: Position): Continuation;
}

/** Parses `DELETE /v1/keyspaces/{ks}/keys?…`. @throws HoldfastError like {@link readListRequest}. */
export function readDeleteRequest(target: string, cipher: CursorCipher): DeleteRequest {
  const query = new Query(target, DELETE_PARAMETERS);
  const span = readSpan(target, query);
  if (!span.bounded) {
    // A forgotten parameter must not empty a keyspace.
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'prefix, start or end is required; prefix= selects every key',
    });
  }
  for (const name of ['start', 'end']) {
    // An unset variable of a script must not extend a deletion to the edge of the keyspace.
    if (query.bytes(name)?.length === 0)
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: `${name} must not be empty; prefix= selects every key`,
      });
  }
  const listing = encodeListing(span, 'delete');
  const cursor = query.text('cursor');
  const isBatch = asksForBatch(query);
  return {
    ...span,
    consistency: query.text('consistency'),
    isBatch,
    limit: isBatch ? query.count('limit', DELETE_KEYS_DEFAULT, DELETE_KEYS_MAX) : Number.POSITIVE_INFINITY,
    position: cursor === undefined ? undefined : decodeCursor(cipher, listing, cursor),
    continuationAt: createContinuation(query, cipher, listing),
  };
}

function asksForBatch(query: Query): boolean {
  return query.has('limit') || query.has('cursor');
}

/** Parses the bounds of a query. @throws HoldfastError like {@link readListRequest}. */
export function readSpan(target: string, query: Query): Span {
  const encoding = query.text('key_encoding');
  if (encoding !== undefined && encoding !== 'base64url') {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'key_encoding must be base64url' });
  }
  const keysAsBase64 = encoding !== undefined;
  const prefix = decodeKey(query, 'prefix', keysAsBase64);
  const start = decodeKey(query, 'start', keysAsBase64);
  const end = decodeKey(query, 'end', keysAsBase64);
  if (prefix !== undefined && (start !== undefined || end !== undefined)) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'prefix cannot be combined with start or end' });
  }
  return {
    keyspace: parseKeyspaceName(target),
    start: prefix ?? start ?? EMPTY_BYTES,
    end: (prefix === undefined ? end : prefixEnd(prefix)) ?? EMPTY_BYTES,
    bounded: prefix !== undefined || start !== undefined || end !== undefined,
    keysAsBase64,
  };
}

/** Parses a key of a query; undefined when it is missing. @throws HoldfastError HF_KEY_INVALID, HF_KEY_TOO_LARGE. */
export function decodeKey(query: Query, name: string, base64: boolean): Uint8Array | undefined {
  const bytes = query.bytes(name);
  if (bytes === undefined || bytes.length === 0) return bytes;
  if (base64) return readBase64Key(query.text(name) ?? '');
  if (bytes.length > KEY_BYTES_MAX) throw new HoldfastError('HF_KEY_TOO_LARGE');
  if (decodeUtf8(bytes) === undefined) {
    throw new HoldfastError('HF_KEY_INVALID', { detail: `${name} is not valid UTF-8` });
  }
  return bytes;
}

/** Identifies a listing in its cursors. */
function encodeListing({ keyspace, start, end }: Span, kind: string): Uint8Array {
  const head = utf8(`${kind} ${keyspace.length} ${keyspace} ${start.length} `);
  return concatBytes([head, start, end]);
}

function createContinuation(
  query: Query,
  cipher: CursorCipher,
  listing: Uint8Array,
): (position: Position) => Continuation {
  const withPosition = query.flag('with_position');
  return (position) => {
    if (!withPosition) return { cursor: encodeCursor(cipher, listing, position) };
    // The key is within the bounds of the request, all of which the caller may read.
    const key = Buffer.from(position.key).toString('base64url');
    return { position: { key_base64url: key, keyspace_id: position.keyspaceId } };
  };
}

/** All pages show the revision of the first one, so a request cannot ask for another. */
function checkRevision({ revision }: Position, level: ReadLevel): void {
  if (level.revision !== 0 && level.revision !== revision)
    throw invalidCursor('it belongs to another revision');
  const isWeak = level.consistency !== undefined && level.consistency !== Consistency.strong;
  if (isWeak && revision !== 0 && revision < level.minRevision)
    throw invalidCursor('its revision is below Holdfast-Min-Revision');
}

/** Parses `Holdfast-Keyspace-Id`; 0 without it. @throws HoldfastError HF_BAD_REQUEST */
export function readKeyspaceId(header: string | readonly string[] | undefined): number {
  const text = single(header, 'Holdfast-Keyspace-Id');
  if (text === undefined) return 0;
  if (/^[1-9][0-9]*$/.test(text) && Number(text) < 2 ** 31) return Number(text);
  throw new HoldfastError('HF_BAD_REQUEST', { detail: 'Holdfast-Keyspace-Id must be the id of a keyspace' });
}
