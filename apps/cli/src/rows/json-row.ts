import { isJsonType } from '@holdfast/client';
import { parseTime } from '@holdfast/import';
import { decodeUtf8, formatField } from '@holdfast/io';
import { isPlainJson, parseVerbatimJson } from '@holdfast/json';
import type { Entry, Row } from '../store/store.ts';

const TEXT_TYPE = /^text\/[^;]+(?:;\s*charset="?utf-8"?\s*)?$/i;

/** A row in the JSON of the gateway: one key, and one of `value` (JSON), `text` and `base64`. */
export interface JsonRow {
  readonly key?: string;
  readonly key_base64url?: string;
  readonly revision?: number;
  /** Time of expiry; null = never. Absent: never for an exported row, which has a revision, and otherwise the default of the keyspace. */
  readonly expires_at?: string | null;
  /** The id of the lease of the key. Such a row is not imported, because it would become permanent. */
  readonly lease?: number;
  readonly content_type?: string;
  readonly value?: unknown;
  readonly text?: string;
  readonly base64?: string;
}

export function keyMember(key: Buffer): Pick<JsonRow, 'key' | 'key_base64url'> {
  const text = decodeUtf8(key);
  return text === undefined ? { key_base64url: key.toString('base64url') } : { key: text };
}

/** @param exact encode every value as base64, so that not even white space in JSON changes. */
export function valueMember(bytes: Buffer, contentType: string, exact = false): JsonRow {
  const type = contentType === '' ? {} : { content_type: contentType };
  const isJson = isJsonType(contentType);
  const text = !exact && (isJson || TEXT_TYPE.test(contentType)) ? decodeUtf8(bytes) : undefined;
  if (text !== undefined && !isJson) return { ...type, text };
  const value = text === undefined ? undefined : parseJson(text);
  return value === undefined ? { ...type, base64: bytes.toString('base64') } : { ...type, value };
}

/** Formats a key as one field of a line. */
export function keyField(key: Buffer): string {
  const text = decodeUtf8(key);
  return text === undefined ? `base64url:${key.toString('base64url')}` : formatField(text);
}

/** Formats a value as one field of a line: JSON, text, or other bytes as base64. */
export function valueLine(bytes: Buffer, contentType: string): string {
  const { value, text, base64 } = valueMember(bytes, contentType);
  if (value !== undefined) return JSON.stringify(value);
  return text === undefined ? `base64:${base64}` : formatField(text);
}

export function jsonRow(row: Row, exact = false): JsonRow {
  return { ...headMembers(row), ...valueMember(row.bytes, row.contentType, exact) };
}

/** The text of {@link jsonRow}. A document that is stored on one line is copied, which is several times as fast as parsing it exactly. */
export function formatJsonRow(row: Row, exact: boolean): string {
  const { bytes, contentType } = row;
  if (exact || !isJsonType(contentType) || !isPlainJson(bytes)) return JSON.stringify(jsonRow(row, exact));
  const head = JSON.stringify(headMembers(row)).slice(0, -1);
  return `${head},"content_type":${JSON.stringify(contentType)},"value":${bytes.toString()}}`;
}

function headMembers({ key, revision, expiresAtMs, lease }: Row): JsonRow {
  const head: { -readonly [Name in keyof JsonRow]: JsonRow[Name] } = keyMember(key);
  head.revision = revision;
  if (expiresAtMs !== undefined) head.expires_at = new Date(expiresAtMs).toISOString();
  if (lease !== undefined) head.lease = lease;
  return head;
}

/** A record describes no row. The message gives the reason. */
export class RowError extends Error {
  override readonly name = 'RowError';
}

/** Reverses {@link jsonRow}, except for the revision. @throws RowError */
export function toEntry(row: JsonRow): Entry {
  const {
    key,
    key_base64url: keyBase64,
    text,
    base64,
    content_type: type,
    expires_at: expiresAt = row.revision === undefined ? undefined : null,
  } = row;
  if ((key === undefined) === (keyBase64 === undefined))
    throw new RowError('it needs exactly one of key and key_base64url');
  if ([row.value, text, base64].filter((form) => form !== undefined).length !== 1)
    throw new RowError('it needs exactly one of value, text and base64');
  if (row.lease !== undefined) throw new RowError('it has a lease, and an import would make it permanent');
  const keyBytes =
    key === undefined ? decodeBase64('key_base64url', keyBase64, 'base64url') : encodeText('key', key);
  const [bytes, typeOfForm] =
    row.value !== undefined
      ? [encodeText('value', JSON.stringify(row.value)), 'application/json']
      : text !== undefined
        ? [encodeText('text', text), 'text/plain; charset=utf-8']
        : [decodeBase64('base64', base64), ''];
  if (type !== undefined && typeof type !== 'string') throw new RowError('content_type is not a string');
  const expiresAtMs =
    expiresAt === null
      ? Number.POSITIVE_INFINITY
      : expiresAt === undefined
        ? undefined
        : parseTime(expiresAt);
  if (Number.isNaN(expiresAtMs))
    throw new RowError('expires_at is not a valid time such as 2030-01-31T12:00:00Z');
  return { key: keyBytes, bytes, contentType: type ?? typeOfForm, expiresAtMs };
}

function encodeText(name: string, text: unknown): Buffer {
  if (typeof text !== 'string') throw new RowError(`${name} is not a string`);
  if (!text.isWellFormed()) throw new RowError(`${name} has a lone surrogate`);
  return Buffer.from(text);
}

/** The decoder is lenient, so the result is encoded again and compared. @throws RowError */
export function decodeBase64(
  name: string,
  text: unknown,
  encoding: 'base64' | 'base64url' = 'base64',
): Buffer {
  if (typeof text !== 'string') throw new RowError(`${name} is not a string`);
  const bytes = Buffer.from(text, encoding);
  if (bytes.toString(encoding) !== text) throw new RowError(`${name} is not valid ${encoding}`);
  return bytes;
}

function parseJson(text: string): unknown {
  try {
    return parseVerbatimJson(text);
  } catch {
    return undefined;
  }
}
