import { assert, BLOOM_LINE_BYTES } from '@holdfast/io';
import type { ByteKernels } from './byte-kernels.ts';
import { KERNELS_WASM } from './generated/kernels-wasm.ts';

/** The exports of `kernels/kernels.ts`. */
interface KernelExports {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  heapBase(): number;
  hashKeys(keys: number, offsets: number, count: number, hashes: number): void;
  fillBloom(hashes: number, count: number, filter: number, lines: number, probes: number): void;
}

/** The part of the JavaScript API that is used here. TypeScript declares it with the DOM only. */
declare const WebAssembly: {
  validate(bytes: Uint8Array): boolean;
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: unknown };
};

const PAGE_BYTES = 65_536;

/**
 * The kernels in WebAssembly with SIMD. The module has its own memory, so each call copies its input in and the result
 * out. This pays off when there is much work per copied byte (ADR 0015).
 */
export class WasmByteKernels implements ByteKernels {
  readonly #exports: KernelExports;
  readonly #base: number;
  #bytes: Uint8Array;

  private constructor(exports: KernelExports) {
    this.#exports = exports;
    this.#base = align(exports.heapBase());
    this.#bytes = new Uint8Array(exports.memory.buffer);
    this.#reserve(PAGE_BYTES);
  }

  /** Undefined when the engine has no WebAssembly SIMD. */
  static create(): WasmByteKernels | undefined {
    const bytes = Buffer.from(KERNELS_WASM, 'base64');
    if (!WebAssembly.validate(bytes)) return undefined;
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(bytes));
    return new WasmByteKernels(exports as KernelExports);
  }

  hashKeys(keys: Uint8Array, offsets: Uint32Array, count: number, hashes: Uint32Array): void {
    const end = count === 0 ? 0 : (offsets[count] ?? 0);
    assert(end <= keys.length, 'offsets lie within the keys');
    const offsetsAt = align(this.#base + end);
    const hashesAt = align(offsetsAt + (count + 1) * 4);
    this.#reserve(hashesAt + count * 4);
    this.#bytes.set(keys.subarray(0, end), this.#base);
    this.#words(offsetsAt, count + 1).set(offsets.subarray(0, count + 1));
    this.#exports.hashKeys(this.#base, offsetsAt, count, hashesAt);
    hashes.set(this.#words(hashesAt, count));
  }

  fillBloom(hashes: Uint32Array, count: number, filter: Uint8Array, probes: number): void {
    const filterAt = align(this.#base + count * 4);
    this.#reserve(filterAt + filter.length);
    this.#words(this.#base, count).set(hashes.subarray(0, count));
    this.#bytes.set(filter, filterAt);
    this.#exports.fillBloom(this.#base, count, filterAt, filter.length / BLOOM_LINE_BYTES, probes);
    filter.set(this.#bytes.subarray(filterAt, filterAt + filter.length));
  }

  #words(at: number, length: number): Uint32Array {
    return new Uint32Array(this.#bytes.buffer, at, length);
  }

  #reserve(end: number): void {
    const missing = end - this.#bytes.length;
    if (missing <= 0) return;
    this.#exports.memory.grow(Math.ceil(missing / PAGE_BYTES));
    this.#bytes = new Uint8Array(this.#exports.memory.buffer);
  }
}

function align(offset: number): number {
  return (offset + 15) & ~15;
}
