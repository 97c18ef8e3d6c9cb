import { visibleText } from '../parts/format.ts';

const BINARY = '(bytes) ';

/** A key in the API: text, or base64url if it is not valid UTF-8. */
export interface KeyName {
  /** Undefined when the bytes are not UTF-8. */
  readonly text?: string | undefined;
  readonly base64url: string;
}

export function keyOfText(text: string): KeyName {
  return { text, base64url: toBase64url(new TextEncoder().encode(text)) };
}

/** @param row of a listing: `key`, or `key_base64url` */
export function keyOfRow(row: { readonly key?: string; readonly key_base64url?: string }): KeyName {
  return row.key === undefined ? { base64url: row.key_base64url ?? '' } : keyOfText(row.key);
}

export function toBase64url(bytes: Uint8Array): string {
  const text = Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
  return btoa(text).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

export function shownKey({ text, base64url }: KeyName): string {
  if (text === undefined) return `${BINARY}${base64url}`;
  return text.startsWith(BINARY) ? JSON.stringify(text) : visibleText(text);
}

/** The path of a key below `/v1`. Always base64url, because browsers and proxies change dots and slashes in paths. */
export function keyPath(
  keyspace: string,
  { base64url }: KeyName,
  query: Readonly<Record<string, string>> = {},
): string {
  const parameters = new URLSearchParams({ key_encoding: 'base64url', ...query });
  return `keyspaces/${encodeURIComponent(keyspace)}/keys/${base64url}?${parameters}`;
}
