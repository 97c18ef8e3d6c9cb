/** A prefix is a number that fits 53 bits. */
export const PREFIX_BYTES_MAX = 6;

/** The first bytes of a key as a big-endian number; missing bytes count as 0. */
export function keyPrefix(key: Uint8Array, bytes: number): number {
  let prefix = 0;
  for (let i = 0; i < bytes; i++) prefix = prefix * 256 + (key[i] ?? 0);
  return prefix;
}
