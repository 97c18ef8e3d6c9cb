import type { IndexFields } from '@holdfast/index';
import { equalBytes } from '@holdfast/io';
import { V8_TYPE } from '@holdfast/wire';
import { readStoredValue } from '../../../base/stored-value.ts';

/** V8 writes such a name as a number. */
const NUMERIC = /^\d+$/;
/** Only this many characters of a name are sought, so that the search is linear in the size of the value. */
const SOUGHT_CHARS = 16;

/**
 * Whether a row may have a value for a unique index that the index cannot read. Deno KV stores an object in V8's format when
 * it contains something that JSON cannot represent. That format spells out the name of every member, so an object in
 * which a name of the index does not occur certainly lacks that field.
 */
export function mayHideUniqueValue(fields: IndexFields, stored: Uint8Array): boolean {
  const { contentType, value } = readStoredValue(stored);
  if (!equalBytes(contentType, V8_TYPE)) return false;
  return fields.every(({ path }) => {
    const name = path.findLast((step): step is string => typeof step === 'string' && !NUMERIC.test(step));
    return name === undefined || spells(value, name, 1) || spells(value, name, 2);
  });
}

/** @param width bytes per character: 1 for Latin-1, 2 for UTF-16 in little-endian order */
function spells(bytes: Uint8Array, name: string, width: number): boolean {
  const length = Math.min(name.length, SOUGHT_CHARS);
  if (length === 0) return true;
  const first = name.charCodeAt(0) & 0xff;
  for (let at = bytes.indexOf(first); at !== -1; at = bytes.indexOf(first, at + 1)) {
    let i = 1;
    while (i < length && bytes[at + i * width] === (name.charCodeAt(i) & 0xff)) i++;
    if (i === length) return true;
  }
  return false;
}
