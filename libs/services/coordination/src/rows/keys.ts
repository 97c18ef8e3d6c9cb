/**
 * The keys in the internal keyspaces are text (docs/formats/coordination.md). A name ends with U+0000, which it cannot contain, so no
 * name is a prefix of another one. Everything after it is ASCII.
 */
import { assert, decodeUtf8, EMPTY_BYTES, type KeyspaceId, pureKernels, toHex, utf8 } from '@holdfast/io';
import { keyWithRevision, REVISION_SUFFIX_BYTES } from '@holdfast/wire';

/** The name of an internal keyspace, or the id of the system keyspace, which has no name. */
export type NameOrId = string | KeyspaceId;

/** A key in such a keyspace. */
export interface Place<K extends NameOrId = string> {
  readonly keyspace: K;
  readonly key: string;
}

/** The key that `Draft.append` writes for `prefix` in the transaction with this revision. */
export function atRevision(prefix: string, revision: number): string {
  return prefix + (decodeUtf8(keyWithRevision(EMPTY_BYTES, revision)) ?? '');
}

/** The inverse of {@link atRevision}. */
export function splitRevision(key: string): { readonly prefix: string; readonly revision: number } {
  const at = key.length - REVISION_SUFFIX_BYTES;
  return { prefix: key.slice(0, at), revision: Number.parseInt(key.slice(at + 1, at + 17), 16) };
}

/** The name of the lock, the queue or the rate limit that a key of a companion belongs to, as UTF-8. */
export function readName(key: Uint8Array): Uint8Array {
  return key.subarray(1, key.indexOf(0));
}

/** A key that is above all keys that begin with `prefix`, if they continue with ASCII. */
export function endOfPrefix(prefix: string): string {
  return `${prefix}\u0080`;
}

/** Formats a number in hexadecimal, with leading zeros, so that keys are in numeric order. */
export function toSortable(value: number, digits: number): string {
  assert(
    Number.isInteger(value) && value >= 0 && value < 16 ** digits,
    'a number in a key fits into its digits',
  );
  return value.toString(16).padStart(digits, '0');
}

/** 128 bits of the SHA-256 of a name, as hexadecimal digits. */
export function hashName(name: string): string {
  return toHex(pureKernels.sha256(utf8(name)).subarray(0, 16));
}
