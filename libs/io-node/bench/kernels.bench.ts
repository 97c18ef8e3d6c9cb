/**
 * Each kernel in TypeScript, and in native code or in WebAssembly with its data copied in and out. Run: `npm run bench -- kernels`.
 */
import { crc32 as zlibCrc32 } from 'node:zlib';
import { BLOOM_LINE_BYTES, pureKernels } from '@holdfast/io';
import { pureByteKernels as pure } from '../src/kernels/pure-byte-kernels.ts';
import { WasmByteKernels } from '../src/kernels/wasm-byte-kernels.ts';
import { type Contestant, compare, printMachine, timedLoop } from './report.ts';

const ROUNDS = 9;
const KEYS = 20_000;
const PROBES = 7;

const wasm = WasmByteKernels.create();
if (wasm === undefined) throw new Error('no WebAssembly SIMD here');
let sink = 0;

printMachine('kernels');
for (const length of [16, 32, 48, 64, 96, 128, 256, 384, 512, 1024, 4096]) await crcOf(length);
await hashes(16);
await hashes(23);
await bloom();
if (Number.isNaN(sink)) console.log(sink);

function loop(name: string, work: (i: number) => number, scale = 1): Contestant {
  const run = timedLoop((count) => {
    for (let i = 0; i < count; i++) sink += work(i);
  });
  return { name, run: async (count) => (await run(count)).map((us) => us / scale) };
}

/** Of a part of a larger buffer, as in the log. zlib needs a view. */
async function crcOf(length: number): Promise<void> {
  const buffer = new Uint8Array(65_536).map((_, i) => i * 31);
  const view = (i: number): Uint8Array => buffer.subarray(i & 4095, (i & 4095) + length);
  await compare(
    `crc32 of ${length} bytes`,
    [
      loop('TypeScript', (i) => pureKernels.crc32(buffer, i & 4095, (i & 4095) + length, 0)),
      loop('zlib', (i) => zlibCrc32(view(i))),
    ],
    3 * ROUNDS,
    10_000,
  );
}

async function hashes(keyLength: number): Promise<void> {
  const keys = new Uint8Array(KEYS * keyLength).map((_, i) => i * 13);
  const offsets = Uint32Array.from({ length: KEYS + 1 }, (_, i) => i * keyLength);
  const out = new Uint32Array(KEYS);
  wasm?.hashKeys(keys, offsets, KEYS, out);
  await compare(
    `hashing ${KEYS} keys of ${keyLength} bytes: time of one key`,
    [
      loop('TypeScript', () => (pure.hashKeys(keys, offsets, KEYS, out), 0), KEYS),
      loop('WebAssembly, copied', () => (wasm?.hashKeys(keys, offsets, KEYS, out), 0), KEYS),
    ],
    ROUNDS,
    10,
  );
}

async function bloom(): Promise<void> {
  const hashesOf = Uint32Array.from({ length: KEYS }, (_, i) => Math.imul(i + 1, 0x9e3779b1) >>> 0);
  const lines = Math.ceil((KEYS * 10) / 512);
  const filter = new Uint8Array(lines * BLOOM_LINE_BYTES);
  await compare(
    `filling a bloom filter with ${KEYS} hashes: time of one`,
    [
      loop('TypeScript', () => (pure.fillBloom(hashesOf, KEYS, filter, PROBES), 0), KEYS),
      loop('WebAssembly, copied', () => (wasm?.fillBloom(hashesOf, KEYS, filter, PROBES), 0), KEYS),
    ],
    ROUNDS,
    10,
  );
}
