import { concatBytes, prefixEnd } from '@holdfast/io';
import { KEY_BYTES_MAX } from './limits.ts';

const ZERO = Uint8Array.of(0);

/** The smallest key after `key`; undefined when there is none. No key is longer than KEY_BYTES_MAX. */
export function keyBehind(key: Uint8Array): Uint8Array | undefined {
  return key.length < KEY_BYTES_MAX ? concatBytes([key, ZERO]) : prefixEnd(key);
}
