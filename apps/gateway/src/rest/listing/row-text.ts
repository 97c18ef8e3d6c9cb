import { decodeUtf8, EMPTY_BYTES } from '@holdfast/io';
import type { OpResult } from '@holdfast/client';
import { describeType, valueMembers } from '../values/json-value.ts';
import { lifetimeMember } from '../values/lifetime.ts';

/** How keys and values appear in a JSON document. */
export interface Encodings {
  readonly keysAsBase64: boolean;
  readonly valuesAsBase64: boolean;
}

export interface RowForm extends Encodings {
  readonly keysOnly: boolean;
}

/** The rows of a page as JSON objects, each on one line. */
export interface RowsJson {
  readonly bytes: Buffer;
  /** The size of their keys and values in the store, in bytes. */
  readonly storedBytes: number;
}

/** The writer yields after rows of this size, in bytes. */
const STEP_BYTES = 16 * 1024;
/** Characters that stand for themselves in a JSON string, and have one byte. */
const PLAIN_KEY = /^[ !#-[\]-~]*$/;

/**
 * Copies the values that their node has validated, without decoding them. Yields between rows.
 *
 * The strings here have one character for each byte, because joining slices of a string costs less than a call of `Buffer.write`
 * for each part of each row.
 *
 * @param separator is between two rows
 */
export function* writeRows(
  page: OpResult,
  { keysOnly, keysAsBase64, valuesAsBase64 }: RowForm,
  separator: string,
): Generator<undefined, RowsJson, undefined> {
  const rows = page.rows();
  const stored = Buffer.from(rows.bytes.buffer, rows.bytes.byteOffset, rows.bytes.length);
  const source = stored.toString('latin1');
  const between = `}${separator}{`;
  let [json, storedBytes, yieldedAt] = ['', 0, 0];
  let type = describeType(EMPTY_BYTES);
  let typeMember = '';
  const formatValue = (): string => {
    const { valueStart, valueEnd } = rows;
    if (valuesAsBase64) return `${typeMember}"base64":"${stored.toString('base64', valueStart, valueEnd)}"`;
    if (rows.isPlainJson && type.isJson) return `${typeMember}"value":${source.slice(valueStart, valueEnd)}`;
    return toByteString(valueMembers(rows.value, rows.contentType));
  };
  while (rows.next()) {
    const { keyStart, keyEnd, valueStart, valueEnd } = rows;
    storedBytes += keyEnd - keyStart + valueEnd - valueStart;
    json += json === '' ? '{' : between;
    const key = source.slice(keyStart, keyEnd);
    if (keysAsBase64) json += `"key_base64url":"${stored.toString('base64url', keyStart, keyEnd)}"`;
    else json += PLAIN_KEY.test(key) ? `"key":"${key}"` : toByteString(keyMember(rows.key, false));
    json += `,"revision":${rows.revision}${lifetimeMember(rows)}`;
    if (!rows.contentTypeIs(type.bytes)) {
      type = describeType(rows.contentType);
      typeMember = toByteString(type.member);
    }
    if (!keysOnly) json += `,${formatValue()}`;
    if (json.length - yieldedAt < STEP_BYTES) continue;
    yieldedAt = json.length;
    yield;
  }
  return { bytes: Buffer.from(json === '' ? '' : `${json}}`, 'latin1'), storedBytes };
}

function toByteString(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** A key as text. As base64url if requested, or if it is not valid UTF-8. */
export function keyMember(key: Uint8Array, asBase64: boolean): string {
  const text = asBase64 ? undefined : decodeUtf8(key);
  if (text !== undefined) return `"key":${JSON.stringify(text)}`;
  const { buffer, byteOffset, byteLength } = key;
  return `"key_base64url":"${Buffer.from(buffer, byteOffset, byteLength).toString('base64url')}"`;
}
