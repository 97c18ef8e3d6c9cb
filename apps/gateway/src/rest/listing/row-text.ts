import { isUtf8 } from 'node:buffer';
import { decodeUtf8, EMPTY_BYTES } from '@holdfast/io';
import type { OpResult } from '@holdfast/client';
import { findSyntaxProblem } from '@holdfast/json';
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

/** Estimated bytes of a row in JSON, beyond those in the response of the node. */
const ROW_EXTRA_BYTES = 64;
/** The writer yields after rows of this size, in bytes. */
const STEP_BYTES = 16 * 1024;
const [LINE_FEED, CARRIAGE_RETURN, SPACE] = [0x0a, 0x0d, 0x20];

/** Copies values that are valid JSON without decoding them. Yields between rows. @param separator is between two rows */
export function* writeRows(
  page: OpResult,
  { keysOnly, keysAsBase64, valuesAsBase64 }: RowForm,
  separator: string,
): Generator<undefined, RowsJson, undefined> {
  let bytes = Buffer.allocUnsafe(page.value.length + ROW_EXTRA_BYTES * page.rowCount);
  let length = 0;
  const append = (text: string, json: Uint8Array = EMPTY_BYTES): void => {
    const needed = length + Buffer.byteLength(text) + json.length;
    if (needed > bytes.length) {
      const larger = Buffer.allocUnsafe(2 * needed);
      bytes.copy(larger, 0, 0, length);
      bytes = larger;
    }
    length += bytes.write(text, length);
    bytes.set(json, length);
    length += json.length;
  };
  let [storedBytes, yieldedAt] = [0, 0];
  let before = '{';
  for (const rows = page.rows(); rows.next(); before = `}${separator}{`) {
    const { key, value } = rows;
    storedBytes += key.length + value.length;
    const head = `${before}${keyMember(key, keysAsBase64)},"revision":${rows.revision}${lifetimeMember(rows)}`;
    const type = keysOnly ? undefined : describeType(rows.contentType);
    if (type === undefined) append(head);
    else if (valuesAsBase64 || !type.isJson || !isUtf8(value) || findSyntaxProblem(value) !== undefined)
      append(`${head},${valueMembers(value, rows.contentType, valuesAsBase64)}`);
    else append(`${head},${type.member}"value":`, withoutLineBreaks(value));
    if (length - yieldedAt < STEP_BYTES) continue;
    yieldedAt = length;
    yield;
  }
  if (length > 0) append('}');
  return { bytes: bytes.subarray(0, length), storedBytes };
}

/** In JSON, a line break can only stand between two tokens. */
function withoutLineBreaks(json: Uint8Array): Uint8Array {
  if (!json.includes(LINE_FEED) && !json.includes(CARRIAGE_RETURN)) return json;
  return json.map((byte) => (byte === LINE_FEED || byte === CARRIAGE_RETURN ? SPACE : byte));
}

/** A key as text. As base64url if requested, or if it is not valid UTF-8. */
export function keyMember(key: Uint8Array, asBase64: boolean): string {
  const text = asBase64 ? undefined : decodeUtf8(key);
  if (text !== undefined) return `"key":${JSON.stringify(text)}`;
  const { buffer, byteOffset, byteLength } = key;
  return `"key_base64url":"${Buffer.from(buffer, byteOffset, byteLength).toString('base64url')}"`;
}
