import { sha256 } from '@noble/hashes/sha2.js';
import { crc32 } from './crc32.ts';
import { fillBloom } from './fill-bloom.ts';
import { readIndexId } from './index-of.ts';

/**
 * Byte operations that a platform may do faster than plain TypeScript. Every implementation returns what {@link
 * pureKernels} returns; a conformance suite tests that.
 */
export interface Kernels {
  /** CRC-32 (zlib's) of `bytes[start .. end)`, continuing from `seed`. */
  crc32(bytes: Uint8Array, start: number, end: number, seed: number): number;
  /**
   * Sets `probes` bits for each of `hashes[start .. end)` in a bloom filter of whole lines ({@link BLOOM_LINE_BYTES}).
   * Existing bits stay.
   */
  fillBloom(hashes: Uint32Array, start: number, end: number, filter: Uint8Array, probes: number): void;
  /** SHA-256 (FIPS 180-4) of all of `bytes`: a new array of SHA256_BYTES bytes. */
  sha256(bytes: Uint8Array): Uint8Array;
  /** The place in `bytes[start .. end)` where `sought` begins first; -1 when it does not lie in there whole. */
  indexOf(bytes: Uint8Array, sought: Uint8Array, start: number, end: number): number;
}

export const pureKernels: Kernels = { crc32, fillBloom, indexOf: readIndexId, sha256 };
