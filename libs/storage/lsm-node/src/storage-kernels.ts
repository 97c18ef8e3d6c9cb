import { crc32Over, type Kernels } from '@holdfast/io';
import { nodeKernels } from '@holdfast/io-node';
import { crc32 } from '@node-rs/crc32';

/**
 * The kernels of a process that stores data: it checksums each byte in frames, in the log, and in every table that it writes or
 * reads. The addon uses carry-less multiplication, which zlib in Node.js for x64 does not (ADR 0015). Clients use `nodeKernels`, and so need
 * no addon.
 */
export const storageKernels: Kernels = { ...nodeKernels, crc32: crc32Over(crc32) };
