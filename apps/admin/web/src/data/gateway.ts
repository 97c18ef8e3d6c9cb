import { keyspacePath } from '../api/action.ts';
import { request, RequestError } from '../api/request.ts';
import { toBase64url, type KeyName, keyOfRow, keyPath } from './key-name.ts';
import { previewText } from './value-forms.ts';

const PAGE_KEYS = 100;
const PREVIEW_BYTES = 200;

export interface ListedKey extends KeyName {
  /** The beginning of the value on one line; undefined if it is not text. */
  readonly preview: string | undefined;
  /** Of the value, in bytes. */
  readonly size: number;
  readonly expiresAtMs: number | undefined;
  readonly hasLease: boolean;
}

export interface KeyPage {
  readonly keys: readonly ListedKey[];
  /** Undefined on the last page. */
  readonly cursor: string | undefined;
}

interface ListedRow {
  readonly key?: string;
  readonly key_base64url?: string;
  readonly base64?: string;
  readonly expires_at?: string;
  readonly lease?: number;
}

/** @throws RequestError */
export async function listKeys(
  keyspace: string,
  prefix: string,
  cursor: string | undefined,
  signal: AbortSignal,
): Promise<KeyPage> {
  const query = new URLSearchParams({ prefix, limit: String(PAGE_KEYS) });
  if (cursor !== undefined) query.set('cursor', cursor);
  // As bytes, values have their exact size, and their numbers are never parsed.
  const headers = { 'holdfast-value-encoding': 'base64' };
  const response = await request(`${keyspacePath(keyspace)}/keys?${query}`, { headers, signal });
  const page = (await response.json()) as { readonly rows: readonly ListedRow[]; readonly cursor?: string };
  return { keys: page.rows.map(toListedKey), cursor: page.cursor };
}

function toListedKey(row: ListedRow): ListedKey {
  const value = atob(row.base64 ?? '');
  const head = Uint8Array.from(value.slice(0, PREVIEW_BYTES), (byte) => byte.charCodeAt(0));
  return {
    ...keyOfRow(row),
    preview: previewText(head, value.length > head.length),
    size: value.length,
    expiresAtMs: row.expires_at === undefined ? undefined : Date.parse(row.expires_at),
    hasLease: row.lease !== undefined,
  };
}

/** A value as it was read. */
export interface StoredValue {
  readonly bytes: Uint8Array;
  readonly contentType: string;
  readonly revision: string;
  readonly expiresAtMs: number | undefined;
  readonly lease: string | undefined;
}

/** Undefined: the key has no value. @throws RequestError */
export async function readValue(
  keyspace: string,
  key: KeyName,
  signal?: AbortSignal,
): Promise<StoredValue | undefined> {
  try {
    const response = await request(
      `v1/gateway/${keyPath(keyspace, key)}`,
      signal === undefined ? {} : { signal },
    );
    const expiresAt = response.headers.get('holdfast-expires-at');
    return {
      bytes: new Uint8Array(await response.arrayBuffer()),
      contentType: response.headers.get('content-type') ?? '',
      revision: response.headers.get('holdfast-revision') ?? '',
      expiresAtMs: expiresAt === null ? undefined : Date.parse(expiresAt),
      lease: response.headers.get('holdfast-lease') ?? undefined,
    };
  } catch (error) {
    if (error instanceof RequestError && error.code === 'HF_KEY_NOT_FOUND') return undefined;
    throw error;
  }
}

export interface NewValue {
  readonly text: string;
  readonly contentType: string;
  /** `15m`; empty: it stays. */
  readonly ttl: string;
  /** The required revision of the current value; `0` = no value; undefined in a leaderless keyspace. */
  readonly ifRevision: string | undefined;
}

/** Writes only if the value is unchanged since it was read. @throws RequestError with status 412 otherwise */
export async function writeValue(keyspace: string, key: KeyName, value: NewValue): Promise<void> {
  const { text, contentType, ttl, ifRevision } = value;
  await request(`v1/gateway/${keyPath(keyspace, key, ttl === '' ? {} : { ttl })}`, {
    method: 'PUT',
    headers: { 'content-type': contentType, ...conditional(ifRevision) },
    body: text,
  });
}

/** @throws RequestError with status 412 when the value has changed */
export async function deleteValue(
  keyspace: string,
  key: KeyName,
  ifRevision: string | undefined,
): Promise<void> {
  const headers = conditional(ifRevision);
  await request(`v1/gateway/${keyPath(keyspace, key)}`, { method: 'DELETE', headers });
}

/** Leaderless keyspaces support neither conditions nor idempotency keys. */
function conditional(ifRevision: string | undefined): Readonly<Record<string, string>> {
  return ifRevision === undefined ? {} : { 'if-match': `"${ifRevision}"`, ...once() };
}

/** An idempotency key for a write, so that it can be repeated. */
export function once(): Readonly<Record<string, string>> {
  return { 'idempotency-key': toBase64url(crypto.getRandomValues(new Uint8Array(16))) };
}
