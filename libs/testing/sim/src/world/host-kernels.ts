import { hash } from 'node:crypto';
import { crc32 as nativeCrc32 } from 'node:zlib';
import { crc32Over, type Kernels, pureKernels, sha256Over } from '@holdfast/io';

/** The kernels of production nodes: the same results, but faster. Half of the checksums of a run cover larger data. */
export const hostKernels: Kernels = {
  ...pureKernels,
  crc32: crc32Over(nativeCrc32),
  sha256: sha256Over((bytes) => hash('sha256', bytes, 'latin1')),
};

/** Of all of `bytes`. */
export function checksum(bytes: Uint8Array): number {
  return hostKernels.crc32(bytes, 0, bytes.length, 0);
}
