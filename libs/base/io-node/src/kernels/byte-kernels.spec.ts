import { Buffer } from 'node:buffer';
import { BLOOM_LINE_BYTES } from '@holdfast/io';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { pureByteKernels } from './pure-byte-kernels.ts';
import { WasmByteKernels } from './wasm-byte-kernels.ts';

const wasm = WasmByteKernels.create();

it('has WebAssembly SIMD here', () => {
  expect(wasm).toBeDefined();
});

describe.each([
  ['pureByteKernels', pureByteKernels],
  ['WasmByteKernels', wasm ?? pureByteKernels],
])('%s', (_, kernels) => {
  it('hashes each key independently of its neighbours', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 24 }), { maxLength: 20 }),
        fc.boolean(),
        (list, sameLength) => {
          const keys = sameLength
            ? list.map((key) => Buffer.concat([key, new Uint8Array(16)]).subarray(0, 16))
            : list;
          expect(hashesOf(kernels, keys)).toEqual(keys.map((key) => hashesOf(pureByteKernels, [key])[0]));
        },
      ),
    );
  });

  it('keeps its hash: it is part of the tables on disk', () => {
    const keys = ['', 'a', 'abcd', 'holdfast', '0123456789abcdef'].map((text) => Buffer.from(text));
    expect(hashesOf(kernels, keys)).toEqual([
      3_954_623_016, 2_141_232_806, 2_510_581_417, 3_150_412_345, 3_156_792_364,
    ]);
  });

  it('adds to a filter that has bits already', () => {
    const filter = new Uint8Array(BLOOM_LINE_BYTES).fill(1);
    kernels.fillBloom(Uint32Array.of(5), 1, filter, 3);
    expect(filter.every((byte) => (byte & 1) === 1)).toBe(true);
  });
});

function hashesOf(kernels: typeof pureByteKernels, keys: readonly Uint8Array[]): number[] {
  const offsets = new Uint32Array(keys.length + 1);
  for (const [i, key] of keys.entries()) offsets[i + 1] = offsets[i] + key.length;
  const hashes = new Uint32Array(keys.length);
  kernels.hashKeys(Buffer.concat(keys), offsets, keys.length, hashes);
  return [...hashes];
}
