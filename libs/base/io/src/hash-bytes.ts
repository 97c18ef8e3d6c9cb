import { loadU32 } from './bytes.ts';

/**
 * 30 bits for tables and filters in memory: the steps of MurmurHash3 (Appleby) over words of four bytes. It has no seed, so
 * a client can choose keys that collide.
 */
export function hashBytes(bytes: Uint8Array): number {
  const { length } = bytes;
  let hash = length;
  let i = 0;
  for (; i + 4 <= length; i += 4) hash = mixed(hash, loadU32(bytes, i));
  for (; i < length; i++) hash = mixed(hash, bytes[i]);
  return (hash ^ (hash >>> 16)) & (2 ** 30 - 1);
}

function mixed(hash: number, word: number): number {
  const next = hash ^ Math.imul(word, 0xcc9e2d51);
  return (Math.imul((next << 13) | (next >>> 19), 5) + 0x6b64) | 0;
}
