import { equalBytes, utf8 } from '@holdfast/io';

/**
 * The end of a key that contains the revision of its own transaction, as Deno KV has it: a text part with a versionstamp.
 *
 * ```
 * u8 2 | revision in 16 hexadecimal digits | "0000" | u8 0
 * ```
 */
export const REVISION_SUFFIX_BYTES = 22;
const DIGITS = 16;

/** The key with the revision as its last part. */
export function keyWithRevision(prefix: Uint8Array, revision: number): Uint8Array {
  const key = new Uint8Array(prefix.length + REVISION_SUFFIX_BYTES);
  key.set(prefix);
  key[prefix.length] = 2;
  key.set(utf8(`${revision.toString(16).padStart(DIGITS, '0')}0000`), prefix.length + 1);
  return key;
}

/**
 * The key of a step before its revision is known. It is above all keys with a revision after the same prefix, so it is in the
 * same range as the next one, and a lock on it orders the transactions that add such keys.
 */
export function keyOfNextRevision(prefix: Uint8Array): Uint8Array {
  return keyWithRevision(prefix, Number.MAX_SAFE_INTEGER);
}

const NEXT_SUFFIX = keyOfNextRevision(new Uint8Array(0));

/** Whether the key is a result of {@link keyOfNextRevision}. */
export function isKeyOfNextRevision(key: Uint8Array): boolean {
  const at = key.length - REVISION_SUFFIX_BYTES;
  return at >= 0 && key[at] === 2 && equalBytes(key.subarray(at), NEXT_SUFFIX);
}
