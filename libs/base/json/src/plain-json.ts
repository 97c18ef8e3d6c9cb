import { decodeUtf8 } from '@holdfast/io';
import { Char, JSON_DEPTH_MAX, skipColon, skipPlain, skipSpace, skipValue } from './scanner.ts';

/** The members of an object and of those around it that are compared. More would take quadratic time. */
const NAMES_MAX = 128;
const [TAB, CARRIAGE_RETURN] = [0x09, 0x0d];
const SHORT_BYTES_MAX = 4096;
const [FNV_OFFSET, FNV_PRIME] = [0x811c9dc5 | 0, 0x01000193];
const FAILED = -1;

/** A stack with the names so far of the objects around a position. */
const nameHashes = new Int32Array(NAMES_MAX);

/**
 * Whether the bytes are JSON that needs no further care: valid UTF-8 and valid JSON, on one line, and without a repeated member.
 * Such a value can be copied into a response as it is, and a search for a member can end at its first occurrence.
 *
 * The answer depends on the bytes alone. It is false for a few values with these properties, and never true for others.
 */
export function isPlainJson(bytes: Uint8Array): boolean {
  const { length } = bytes;
  const end = skipDistinct(bytes, skipSpace(bytes, 0, length), length, 0);
  if (end < 0 || skipSpace(bytes, end, length) < length) return false;
  if (length > SHORT_BYTES_MAX) {
    // A string is searched several times as fast as a typed array.
    const text = decodeUtf8(bytes);
    return text !== undefined && !text.includes('\n') && !text.includes('\r');
  }
  // For a typical document, this loop is faster than three native calls.
  let bits = 0;
  for (let i = 0; i < length; i++) {
    const byte = bytes[i];
    if (byte <= CARRIAGE_RETURN && byte !== TAB) return false;
    bits |= byte;
  }
  return bits < 0x80 || decodeUtf8(bytes) !== undefined;
}

/**
 * Like `skipValue`, but also fails unless it is easy to see that no member is repeated: the names of each object have no escape
 * sequences, and different hashes. A failure has no position.
 *
 * @param names how much of the stack belongs to the objects around the value
 */
export function skipDistinct(bytes: Uint8Array, at: number, end: number, depth: number, names = 0): number {
  const isObject = bytes[at] === Char.openObject;
  if (at >= end || (!isObject && bytes[at] !== Char.openArray)) return skipValue(bytes, at, end, depth);
  if (depth >= JSON_DEPTH_MAX) return FAILED;
  const closing = isObject ? Char.closeObject : Char.closeArray;
  let next = skipSpace(bytes, at + 1, end);
  if (next < end && bytes[next] === closing) return next + 1;
  for (let used = names; ;) {
    if (isObject) next = skipNewName(bytes, next, end, names, used++);
    if (next >= 0) next = skipDistinct(bytes, next, end, depth + 1, used);
    if (next < 0) return FAILED;
    next = skipSpace(bytes, next, end);
    if (next >= end) return FAILED;
    if (bytes[next] === closing) return next + 1;
    if (bytes[next] !== Char.comma) return FAILED;
    next = skipSpace(bytes, next + 1, end);
  }
}

/** Adds a name to the stack, which has the earlier ones of its object in `[first, used)`. @returns the position of its value */
function skipNewName(bytes: Uint8Array, at: number, end: number, first: number, used: number): number {
  const nameEnd = skipPlain(bytes, at + 1, end);
  if (used === NAMES_MAX || nameEnd >= end || bytes[at] !== Char.quote || bytes[nameEnd] !== Char.quote)
    return FAILED;
  let hash = FNV_OFFSET;
  for (let i = at + 1; i < nameEnd; i++) hash = Math.imul(hash ^ bytes[i], FNV_PRIME);
  for (let i = first; i < used; i++) if (nameHashes[i] === hash) return FAILED;
  nameHashes[used] = hash;
  return skipColon(bytes, nameEnd + 1, end);
}
