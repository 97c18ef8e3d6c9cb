import { decodeJsonObject, keyBytes, keyText, utf8 } from '@holdfast/io';
import type { UniqueValueConflict } from './holdfast-error.ts';

/** The conflict of an error as JSON. The key has one character per byte. */
export function encodeConflict({ key, ...rest }: UniqueValueConflict): Uint8Array {
  return utf8(JSON.stringify({ ...rest, key: key && keyText(key) }));
}

/** Undefined when the bytes are not a conflict. */
export function decodeConflict(bytes: Uint8Array): UniqueValueConflict | undefined {
  const { index, keyspace, key } = (decodeJsonObject(bytes) ?? {}) as Record<string, unknown>;
  if (typeof index !== 'string' || typeof keyspace !== 'string') return undefined;
  return { index, keyspace, key: typeof key === 'string' ? keyBytes(key) : undefined };
}
