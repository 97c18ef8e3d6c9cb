/** Bytes of a keyspace id before a key. Big-endian, so that a keyspace is one interval. */
export const KEYSPACE_ID_BYTES = 4;

/**
 * The order of all keys of a cluster, for clients and nodes: by the bytes of `u32 keyspace id | key`. Compares these with the
 * bytes of `bound` from `offset` on, without joining them: negative, zero or positive. A bound can end inside the id.
 *
 * @param offset at most the length of `bound`
 */
export function compareToBound(keyspace: number, key: Uint8Array, bound: Uint8Array, offset = 0): number {
  const boundLength = bound.length - offset;
  for (let i = 0; i < KEYSPACE_ID_BYTES; i++) {
    if (i === boundLength) return 1;
    const difference = ((keyspace >>> (24 - 8 * i)) & 0xff) - bound[offset + i];
    if (difference !== 0) return difference;
  }
  const keyAt = offset + KEYSPACE_ID_BYTES;
  const rest = boundLength - KEYSPACE_ID_BYTES;
  const common = key.length < rest ? key.length : rest;
  for (let i = 0; i < common; i++) {
    const difference = key[i] - bound[keyAt + i];
    if (difference !== 0) return difference;
  }
  return key.length - rest;
}
