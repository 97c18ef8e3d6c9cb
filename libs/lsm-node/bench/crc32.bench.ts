/**
 * CRC-32 by zlib and by the addon of `storageKernels`. Run: `node --conditions=source libs/lsm-node/bench/crc32.bench.ts`.
 */
import type { Kernels } from '@holdfast/io';
import { nodeKernels } from '@holdfast/io-node';
import { storageKernels } from '../src/storage-kernels.ts';

const ROUNDS = 15;
const ROUND_BYTES = 16 * 2 ** 20;

const bytes = new Uint8Array(2 ** 17).map((_, i) => i * 31);

/** Nanoseconds per call, for a part of a larger buffer. */
function timeOf(kernels: Kernels, length: number): number {
  const calls = ROUND_BYTES / length;
  const beganMs = performance.now();
  for (let i = 0, crc = 0; i < calls; i++) crc = kernels.crc32(bytes, i & 4095, (i & 4095) + length, crc);
  return ((performance.now() - beganMs) * 1e6) / calls;
}

for (const length of [256, 1024, 4096, 65_536]) {
  let [zlib, addon] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  for (let round = 0; round < ROUNDS; round++) {
    zlib = Math.min(zlib, timeOf(nodeKernels, length));
    addon = Math.min(addon, timeOf(storageKernels, length));
  }
  console.log(
    `${length} B: zlib ${zlib.toFixed(0)} ns, addon ${addon.toFixed(0)} ns (x ${(addon / zlib).toFixed(2)})`,
  );
}
