import { briefBytes, EMPTY_BYTES, utf8, fromBase64 } from '@holdfast/io';
import type { JsonReader } from '@holdfast/json';

/**
 * A key and its value in a response of a gateway: a row of a listing, an event of a watch, a result of a transaction. Its bytes
 * share their memory with others.
 */
export interface ShownValue {
  /** Undefined if there is none. */
  readonly key: Uint8Array | undefined;
  /** 0 if there is none. */
  readonly revision: number;
  readonly contentType: Uint8Array;
  /** Empty if there is none. */
  readonly value: Uint8Array;
  /** Milliseconds since 1970; 0 = never. */
  readonly expiresAtMs: number;
  readonly lease: number | undefined;
}

/** @throws SyntaxError for anything that a gateway does not send. */
export function readShownValue(reader: JsonReader): ShownValue {
  let key: Uint8Array | undefined;
  let revision = 0;
  let contentType: Uint8Array = EMPTY_BYTES;
  let value: Uint8Array = EMPTY_BYTES;
  let expiresAtMs = 0;
  let lease: number | undefined;
  reader.object((name) => {
    if (name === 'key_base64url') key = fromBase64(reader.string(), briefBytes);
    else if (name === 'revision') revision = reader.count();
    else if (name === 'content_type') contentType = utf8(reader.string());
    else if (name === 'expires_at') expiresAtMs = Date.parse(reader.string()) || 0;
    else if (name === 'lease') lease = reader.count();
    else if (name === 'value') value = reader.sourceBytes();
    else if (name === 'text') value = utf8(reader.string());
    else if (name === 'base64') value = fromBase64(reader.string(), briefBytes);
  });
  return { key, revision, contentType, value, expiresAtMs, lease };
}

/** A key with its revision and value. */
export interface ShownRow extends ShownValue {
  readonly key: Uint8Array;
}

/** @throws SyntaxError like {@link readShownValue}, and for a row without key or revision. */
export function readShownRow(reader: JsonReader): ShownRow {
  const shown = readShownValue(reader);
  if (shown.key === undefined || shown.revision === 0) throw new SyntaxError('a row without key or revision');
  return shown as ShownRow;
}
