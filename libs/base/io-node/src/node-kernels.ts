import { hash } from 'node:crypto';
import { crc32 as nativeCrc32 } from 'node:zlib';
import { crc32Over, type Kernels, pureKernels, sha256Over } from '@holdfast/io';
import { WasmByteKernels } from './kernels/wasm-byte-kernels.ts';

/** The filter is copied into the module and back, which pays off from this many keys on. */
const BULK_KEYS_MIN = 512;
const FILTER_BYTES_PER_KEY_MAX = 64;

/** Undefined until first use; null without WebAssembly SIMD. */
let wasm: WasmByteKernels | null | undefined;

/** The fastest implementation of each kernel on Node.js. */
export const nodeKernels: Kernels = {
  crc32: crc32Over(nativeCrc32),
  sha256: sha256Over((bytes) => hash('sha256', bytes, 'latin1')),

  indexOf(bytes, sought, start, end) {
    const at = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).indexOf(sought);
    return at === -1 ? -1 : start + at;
  },

  fillBloom(hashes, start, end, filter, probes) {
    const keys = end - start;
    wasm ??= WasmByteKernels.create() ?? null;
    if (wasm === null || keys < BULK_KEYS_MIN || filter.length > keys * FILTER_BYTES_PER_KEY_MAX) {
      pureKernels.fillBloom(hashes, start, end, filter, probes);
    } else {
      wasm.fillBloom(hashes.subarray(start, end), keys, filter, probes);
    }
  },
};
