import type { IndexFields } from '@holdfast/index';
import { equalBytes } from '@holdfast/io';
import { V8_TYPE } from '@holdfast/wire';
import { readStoredValue } from '../../../base/stored-value.ts';

/** V8 writes such a name as a number. */
const NUMERIC = /^\d+$/;
/** Only this many characters of a name are sought, so that the state of the search fits into an integer. */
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
    return name === undefined || spells(value, name);
  });
}

/**
 * Whether the name occurs in Latin-1, or at every second byte as in UTF-16. The search is shift-and (Baeza-Yates and Gonnet,
 * 1992), whose time does not depend on the content: bit i of a state says that the first i + 1 characters end here.
 */
function spells(bytes: Uint8Array, name: string): boolean {
  const length = Math.min(name.length, SOUGHT_CHARS);
  if (length === 0) return true;
  const masks = new Int32Array(256);
  for (let i = 0; i < length; i++) masks[name.charCodeAt(i) & 0xff] |= 1 << i;
  const whole = 1 << (length - 1);
  let narrow = 0;
  let wide = 0;
  let wideBefore = 0;
  for (let at = 0; at < bytes.length; at++) {
    const mask = masks[bytes[at]];
    const next = ((wideBefore << 1) | 1) & mask;
    wideBefore = wide;
    wide = next;
    narrow = ((narrow << 1) | 1) & mask;
    if (((narrow | wide) & whole) !== 0) return true;
  }
  return false;
}
