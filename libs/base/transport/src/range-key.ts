import { KEYSPACE_ID_BYTES, type KeyspaceId, toDataView } from '@holdfast/io';

// The bounds of ranges are range keys: `u32 keyspace id, big-endian | user key`, in the order of `compareToBound`. An empty
// end means "to the end".

/**
 * The user key of `bound` if it is inside the keyspace, after its first key; undefined when the rest of the keyspace is
 * on this side of the bound.
 */
export function boundInKeyspace(keyspace: KeyspaceId, bound: Uint8Array): Uint8Array | undefined {
  if (bound.length <= KEYSPACE_ID_BYTES) return undefined;
  for (let i = 0; i < KEYSPACE_ID_BYTES; i++) {
    if (bound[i] !== ((keyspace >>> (24 - 8 * i)) & 0xff)) return undefined;
  }
  return bound.subarray(KEYSPACE_ID_BYTES);
}

/** `u32 keyspace | key` in a new buffer. */
export function rangeKey(keyspace: KeyspaceId, key: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(KEYSPACE_ID_BYTES + key.length);
  bytes[0] = keyspace >>> 24;
  bytes[1] = keyspace >>> 16;
  bytes[2] = keyspace >>> 8;
  bytes[3] = keyspace;
  bytes.set(key, KEYSPACE_ID_BYTES);
  return bytes;
}

/** The parts of a bound. It can be shorter than a keyspace id, which stands for the keyspaces from there on. */
export function readRangeKey(bound: Uint8Array): { readonly keyspace: KeyspaceId; readonly key: Uint8Array } {
  const id = new Uint8Array(KEYSPACE_ID_BYTES);
  id.set(bound.subarray(0, KEYSPACE_ID_BYTES));
  return { keyspace: toDataView(id).getUint32(0) as KeyspaceId, key: bound.slice(KEYSPACE_ID_BYTES) };
}
