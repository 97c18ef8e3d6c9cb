import { utf8 } from '@holdfast/io';
import { parseCounter } from '@holdfast/wire';
import { encodeStoredValue, readStoredValue } from '../../../base/stored-value.ts';

const JSON_TYPE = utf8('application/json');

/** The integer in a stored value: decimal digits as in JSON, in the safe range. Undefined for any other value. */
export function readCounter(stored: Uint8Array): number | undefined {
  return parseCounter(readStoredValue(stored).value);
}

/** A counter as a stored value, readable as a JSON number. @param expiresAtMs 0: never @param lease in place of the expiry */
export function encodeCounter(
  counter: number,
  expiresAtMs: number,
  lease?: number,
  contentType: Uint8Array = JSON_TYPE,
): Uint8Array {
  return encodeStoredValue(contentType, utf8(String(counter)), expiresAtMs, lease);
}
