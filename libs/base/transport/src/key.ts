import { copyBytes, encodeUtf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { describe, isBytes } from './value-kind.ts';

/** Text is converted to UTF-8. Keys are ordered by unsigned bytes, not by UTF-16. */
export type Key = string | Uint8Array;

/**
 * Returns bytes that the caller does not own, so it can reuse its buffer as soon as the method returns.
 *
 * @throws HoldfastError `HF_KEY_INVALID` for any other type, and for a lone surrogate, because different keys would become equal.
 */
export function keyBytes(key: Key): Uint8Array {
  if (typeof key !== 'string') {
    if (isBytes(key)) return copyBytes(key);
    const detail = `a key must be a string or a Uint8Array, not ${describe(key)}`;
    throw new HoldfastError('HF_KEY_INVALID', { detail });
  }
  const encoded = encodeUtf8(key);
  if (encoded === undefined)
    throw new HoldfastError('HF_KEY_INVALID', { detail: 'the key holds a lone surrogate' });
  return encoded;
}
