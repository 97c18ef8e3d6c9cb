import { decodeJsonObject } from '@holdfast/io';
import { ClusterError } from '../cluster-error.ts';
import type { HttpConnection } from '../http-connection.ts';
import type { JsonRow } from './json-row.ts';

/** The size that a page should have, in bytes. The number of its rows follows from those of the previous one. */
const PAGE_BYTES = 2 * 1024 * 1024;
const PAGE_ROWS = { first: 100, max: 10_000 } as const;
const DOCUMENT = Buffer.from(',"content_type":"application/json","value":');
const LEASE = Buffer.from(',"lease":');

interface End {
  readonly count: number;
  readonly revision: number;
  readonly cursor?: string;
}

interface Page extends End {
  readonly lines: Buffer;
}

/** Where a copy has stopped: after this key, in the state of this revision. Both are undefined before the first row. */
export interface Stop {
  readonly key?: Buffer;
  readonly revision?: number;
}

/**
 * Copies the lines of a gateway's listing, which are those of an export, without parsing them. It stops before the first page that
 * fails, or that has anything but documents without a lease. The client library reads the rest, with its retries and its errors.
 *
 * @param write gets whole lines
 * @returns undefined if it has copied all rows
 */
export async function copyListing(
  connection: Pick<HttpConnection, 'request'>,
  { keyspace, prefix = '' }: { readonly keyspace: string; readonly prefix?: string | undefined },
  write: (lines: Buffer, rows: number) => void,
): Promise<Stop | undefined> {
  const path = `/v1/keyspaces/${encodeURIComponent(keyspace)}/keys?prefix=${encodeURIComponent(prefix)}`;
  let stop: Stop = {};
  for (let query = `limit=${PAGE_ROWS.first}`; ;) {
    const page = await readPage(connection, `${path}&${query}`);
    if (page === undefined) return stop;
    const { lines, count, revision, cursor } = page;
    write(lines, count);
    if (cursor === undefined) return undefined;
    if (count > 0) stop = { key: readLastKey(lines), revision };
    const limit = Math.min(PAGE_ROWS.max, Math.ceil((PAGE_BYTES * (count + 1)) / (lines.length + 1)));
    query = `limit=${limit}&cursor=${encodeURIComponent(cursor)}`;
  }
}

async function readPage(
  connection: Pick<HttpConnection, 'request'>,
  path: string,
): Promise<Page | undefined> {
  try {
    const { body } = await connection.request({
      method: 'GET',
      path,
      headers: { accept: 'application/x-ndjson' },
    });
    const lines = body.subarray(0, findLastLine(body));
    const { end } = (decodeJsonObject(body.subarray(lines.length)) ?? {}) as { readonly end?: End };
    const isPlain = end !== undefined && countDocuments(lines) === end.count && !lines.includes(LEASE);
    return isPlain ? { ...end, lines } : undefined;
  } catch (error) {
    if (error instanceof ClusterError) return undefined;
    throw error;
  }
}

function findLastLine(lines: Buffer): number {
  return lines.lastIndexOf('\n', -2) + 1;
}

function countDocuments(lines: Buffer): number {
  let count = 0;
  for (let at = lines.indexOf(DOCUMENT); at >= 0; at = lines.indexOf(DOCUMENT, lines.indexOf(0x0a, at)))
    count++;
  return count;
}

function readLastKey(lines: Buffer): Buffer {
  const { key, key_base64url: encoded = '' } = decodeJsonObject(
    lines.subarray(findLastLine(lines)),
  ) as JsonRow;
  return key === undefined ? Buffer.from(encoded, 'base64url') : Buffer.from(key);
}
