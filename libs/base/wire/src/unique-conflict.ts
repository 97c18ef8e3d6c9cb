import { decodeJsonObject, keyBytes, keyText, utf8 } from '@holdfast/io';
import type { UniqueValueConflict } from './holdfast-error.ts';

/** The conflict of an error as JSON. The keys have one character per byte. */
export function encodeConflict({ key, rejectedKey, ...rest }: UniqueValueConflict): Uint8Array {
  return utf8(
    JSON.stringify({ ...rest, key: key && keyText(key), rejectedKey: rejectedKey && keyText(rejectedKey) }),
  );
}

/** Undefined when the bytes are not a conflict. */
export function decodeConflict(bytes: Uint8Array): UniqueValueConflict | undefined {
  const { index, keyspace, key, rejectedKey } = (decodeJsonObject(bytes) ?? {}) as Record<string, unknown>;
  if (typeof index !== 'string' || typeof keyspace !== 'string') return undefined;
  return {
    index,
    keyspace,
    key: typeof key === 'string' ? keyBytes(key) : undefined,
    ...(typeof rejectedKey === 'string' && { rejectedKey: keyBytes(rejectedKey) }),
  };
}
