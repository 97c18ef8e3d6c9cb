import { readSnapshotReadOutput, writeSnapshotRead } from '@holdfast/deno-kv';
import type { Numbered } from '../rows/import-rows.ts';
import { UsageError } from '../usage-error.ts';
import { toRow } from './deno-entry.ts';

/** Entries per request. */
const PAGE = 500;
/** Before the first key, and behind the last one. */
const [FIRST, LAST] = [Uint8Array.of(0), Uint8Array.of(0xff)];

interface Metadata {
  readonly version: number;
  readonly databaseId: string;
  readonly endpoints: readonly { readonly url: string; readonly consistency: string }[];
  readonly token: string;
}

/**
 * The rows of a database behind a KV Connect URL. Changes meanwhile may be missing, and the protocol has no times of
 * expiry.
 */
export async function* readConnectUrl(url: string, token: string): AsyncGenerator<Numbered> {
  const exchange = await post(
    url,
    token,
    'application/json',
    JSON.stringify({ supportedVersions: [1, 2, 3] }),
  );
  const metadata = (await exchange.json()) as Metadata;
  const endpoint = metadata.endpoints.find(({ consistency }) => consistency === 'strong')?.url;
  if (endpoint === undefined) throw new UsageError(`${url} has no endpoint for strong reads`);
  const target = `${new URL(endpoint, url).href.replace(/\/$/, '')}/snapshot_read`;
  const headers = {
    'x-denokv-version': String(metadata.version),
    'x-denokv-database-id': metadata.databaseId,
    'x-transaction-domain-id': metadata.databaseId,
  };
  let start: Uint8Array = FIRST;
  for (let line = 0; ;) {
    const request = writeSnapshotRead([{ start, end: LAST, limit: PAGE, reverse: false }]);
    const response = await post(target, metadata.token, 'application/x-protobuf', request, headers);
    const [entries = []] = readSnapshotReadOutput(new Uint8Array(await response.arrayBuffer()));
    for (const entry of entries) yield toRow(entry.key, entry, ++line);
    const last = entries.at(-1);
    if (last === undefined || entries.length < PAGE) return;
    start = Buffer.concat([last.key, FIRST]);
  }
}

async function post(
  url: string,
  token: string,
  contentType: string,
  body: string | Uint8Array,
  headers: Readonly<Record<string, string>> = {},
): Promise<Response> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { ...headers, authorization: `Bearer ${token}`, 'content-type': contentType },
    body: typeof body === 'string' ? body : Buffer.from(body),
  });
  if (response.ok) return response;
  throw new UsageError(`${url}: ${response.status} ${(await response.text()).slice(0, 200)}`);
}
