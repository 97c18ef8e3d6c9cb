import { decodeUtf8 } from '@holdfast/io';
import type { OpResult } from '@holdfast/client';
import type { ScanRowsReader } from '@holdfast/wire';
import { valueMembers } from '../values/json-value.ts';
import { lifetimeMember } from '../values/lifetime.ts';

/** How keys and values appear in a JSON document. */
export interface Encodings {
  readonly keysAsBase64: boolean;
  readonly valuesAsBase64: boolean;
}

export interface RowForm extends Encodings {
  readonly keysOnly: boolean;
}

/** The current row as a JSON object on one line. */
function rowText(rows: ScanRowsReader, { keysOnly, keysAsBase64, valuesAsBase64 }: RowForm): string {
  const head = `{${keyMember(rows.key, keysAsBase64)},"revision":${rows.revision}${lifetimeMember(rows)}`;
  if (!keysOnly) return `${head},${valueMembers(rows.value, rows.contentType, valuesAsBase64)}}`;
  return `${head}}`;
}

/** Yields after each row of a page. Returns the texts and their size in the store, in bytes. */
export function* rowTexts(
  page: OpResult,
  form: RowForm,
): Generator<undefined, { readonly texts: readonly string[]; readonly storedBytes: number }, undefined> {
  const texts: string[] = [];
  let storedBytes = 0;
  const rows = page.rows();
  while (rows.next()) {
    storedBytes += rows.key.length + rows.value.length;
    texts.push(rowText(rows, form));
    yield;
  }
  return { texts, storedBytes };
}

/** A key as text. As base64url if requested, or if it is not valid UTF-8. */
export function keyMember(key: Uint8Array, asBase64: boolean): string {
  const text = asBase64 ? undefined : decodeUtf8(key);
  if (text !== undefined) return `"key":${JSON.stringify(text)}`;
  const { buffer, byteOffset, byteLength } = key;
  return `"key_base64url":"${Buffer.from(buffer, byteOffset, byteLength).toString('base64url')}"`;
}
