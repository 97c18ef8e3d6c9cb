import { base64Url, briefBytes, decodeUtf8, EMPTY_BYTES, fromBase64, utf8 } from '@holdfast/io';
import type { Operation } from '@holdfast/transport';
import {
  COUNT_ROWS_MAX,
  DELETE_RANGE_KEYS_MAX,
  HoldfastError,
  OpKind,
  ScanRowsBuilder,
} from '@holdfast/wire';

/** Most rows in one page of a gateway. */
const PAGE_ROWS_MAX = 1000;
/** Most keys that a gateway counts in one batch. */
const COUNT_KEYS_MAX = 1_000_000;

/** The query of a listing, a count or a deletion, without its consistency. */
export function rangeQuery(operation: Operation): string[] {
  const { kind, key, endKey = EMPTY_BYTES, limit = 0, reverse, keysOnly, countOnly } = operation;
  if (operation.segment !== undefined)
    throw new HoldfastError('HF_UNSUPPORTED', {
      detail: 'the segment of a scan needs a connection to the nodes',
    });
  // Each page has its own interval, and a page without rows has no other key to continue from.
  const query = ['key_encoding=base64url', 'with_position'];
  if (key.length > 0) query.push(`start=${base64Url(key)}`);
  if (endKey.length > 0) query.push(`end=${base64Url(endKey)}`);
  if (kind === OpKind.deleteRange) {
    // All keys must be requested explicitly, so that a forgotten bound does not delete a whole keyspace.
    if (key.length + endKey.length === 0) query.push('prefix=');
    // Without a limit, the gateway would continue to the end, beyond the deadline of this step.
    query.push(`limit=${limit === 0 ? DELETE_RANGE_KEYS_MAX : limit}`);
    return query;
  }
  if (operation.pinned === false && (operation.revision ?? 0) === 0) query.push('snapshot=false');
  if (countOnly === true) {
    // The largest limit stands for all keys.
    query.push('count_only', `limit=${limit === COUNT_ROWS_MAX || limit === 0 ? COUNT_KEYS_MAX : limit}`);
    return query;
  }
  query.push(`limit=${limit === 0 ? PAGE_ROWS_MAX : Math.min(limit, PAGE_ROWS_MAX)}`);
  if (reverse === true) query.push('reverse');
  if (keysOnly === true) query.push('keys_only');
  return query;
}

/** Where an operation on an interval continues. */
interface Continuation {
  readonly resumeKey: Uint8Array | undefined;
  readonly keyspaceId?: number;
}

/** The response of a gateway to {@link rangeQuery}. */
export interface RangeAnswer extends Continuation {
  readonly rows: ScanRowsBuilder;
  readonly count: number;
}

/** @returns undefined when the body is not that of a gateway. @throws SyntaxError for invalid JSON */
export function readRangeAnswer(operation: Operation, body: Uint8Array): RangeAnswer | undefined {
  // All values are in base64, so the native parser changes none.
  const page = (JSON.parse(decodeUtf8(body) ?? '') ?? {}) as Readonly<Record<string, unknown>>;
  const { rows: listed, deleted, count = deleted, cursor, position } = page;
  const hasRows = Array.isArray(listed);
  const rows = readRows(hasRows ? (listed as readonly ListedRow[]) : [], operation.keysOnly === true);
  if (typeof count !== 'number') return undefined;
  if (operation.kind === OpKind.deleteRange) {
    if (cursor === undefined && position === undefined) return { rows, count, resumeKey: undefined };
    // After a deletion, the same interval contains only the remaining keys.
    return { rows, count, ...(readPosition(position) ?? { resumeKey: operation.key }) };
  }
  if (operation.countOnly !== true && !hasRows) return undefined;
  return { rows, count: hasRows ? rows.count : count, ...parseContinuation(cursor, position) };
}

type ListedRow = Readonly<
  Partial<
    Record<'key_base64url' | 'content_type' | 'expires_at' | 'base64', string> &
      Record<'revision' | 'lease', number>
  >
>;

/** @throws SyntaxError for a row without key, revision or value */
function readRows(listed: readonly ListedRow[], keysOnly: boolean): ScanRowsBuilder {
  const rows = new ScanRowsBuilder();
  let [type, typeBytes] = ['', EMPTY_BYTES];
  for (const row of listed) {
    const {
      key_base64url: key,
      revision = 0,
      content_type: own = '',
      expires_at: expiry,
      base64,
      lease,
    } = row;
    if (
      key === undefined ||
      !(Number.isSafeInteger(revision) && revision > 0) ||
      (base64 === undefined && !keysOnly)
    )
      throw new SyntaxError('a row without key, revision or value');
    if (own !== type) [type, typeBytes] = [own, utf8(own)];
    const value = base64 === undefined ? EMPTY_BYTES : fromBase64(base64, briefBytes);
    const expiresAtMs = expiry === undefined ? 0 : Date.parse(expiry) || 0;
    rows.add(fromBase64(key, briefBytes), value, revision, typeBytes, expiresAtMs, lease);
  }
  return rows;
}

/** @throws HoldfastError for a cursor, or an invalid position: an incomplete response must not look complete. */
function parseContinuation(cursor: unknown, position: unknown): Continuation {
  if (cursor === undefined && position === undefined) return { resumeKey: undefined };
  const continuation = readPosition(position);
  if (continuation === undefined)
    throw new HoldfastError('HF_UNSUPPORTED', {
      detail: 'the gateway does not say where the listing continues',
    });
  return continuation;
}

function readPosition(position: unknown): Continuation | undefined {
  const { key_base64url: key, keyspace_id: keyspaceId } = (position ?? {}) as Record<string, unknown>;
  if (typeof key !== 'string' || typeof keyspaceId !== 'number') return undefined;
  return { resumeKey: fromBase64(key), keyspaceId };
}
