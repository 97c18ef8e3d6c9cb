/** Bulk operations on bytes. Every implementation returns what {@link pureByteKernels} returns. */
export interface ByteKernels {
  /**
   * Hashes of `count` keys into `hashes` (murmur3, 32 bits): key `i` is `keys[offsets[i] .. offsets[i + 1])`.
   */
  hashKeys(keys: Uint8Array, offsets: Uint32Array, count: number, hashes: Uint32Array): void;
  /** Sets the bits of `hashes[0 .. count)` in a bloom filter of lines of 64 bytes, `probes` bits each. */
  fillBloom(hashes: Uint32Array, count: number, filter: Uint8Array, probes: number): void;
}
