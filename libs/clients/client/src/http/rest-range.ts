import { EMPTY_BYTES, base64Url, fromBase64 } from '@holdfast/io';
import { JsonReader } from '@holdfast/json';
import type { Operation } from '@holdfast/transport';
import {
  COUNT_ROWS_MAX,
  DELETE_RANGE_KEYS_MAX,
  HoldfastError,
  OpKind,
  ScanRowsBuilder,
} from '@holdfast/wire';
import { readShownRow } from './rest-value.ts';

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
  const reader = new JsonReader(body);
  const rows = new ScanRowsBuilder();
  let hasRows = false;
  let count: unknown;
  let cursor: unknown;
  let position: unknown;
  reader.object((name) => {
    if (name === 'rows') {
      hasRows = true;
      reader.array(() => {
        const row = readShownRow(reader);
        rows.add(row.key, row.value, row.revision, row.contentType, row.expiresAtMs, row.lease);
      });
    } else if (name === 'count' || name === 'deleted') {
      count = reader.value();
    } else if (name === 'cursor') {
      cursor = reader.value();
    } else if (name === 'position') {
      position = reader.value();
    }
  });
  reader.end();
  if (typeof count !== 'number') return undefined;
  if (operation.kind === OpKind.deleteRange) {
    if (cursor === undefined && position === undefined) return { rows, count, resumeKey: undefined };
    // After a deletion, the same interval contains only the remaining keys.
    return { rows, count, ...(readPosition(position) ?? { resumeKey: operation.key }) };
  }
  if (operation.countOnly !== true && !hasRows) return undefined;
  return { rows, count: hasRows ? rows.count : count, ...parseContinuation(cursor, position) };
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
