import { createRequire } from 'node:module';
import { platform } from 'node:process';

/** The calls of the C library that Node.js does not offer, and access to memory outside of the heap. */
export interface Libc {
  /** Address, or -1n on failure. */
  mmap(address: bigint, bytes: bigint, protection: number, flags: number, fd: number, offset: bigint): bigint;
  munmap(address: bigint, bytes: bigint): number;
  /** Sets the lowest bit in `states` for each page that is in the page cache. */
  mincore(address: bigint, bytes: bigint, states: Uint8Array): number;
  getpagesize(): number;
  /** Only on Linux. */
  posix_fadvise?(fd: number, offset: bigint, bytes: bigint, advice: number): number;
  flock(fd: number, operation: number): number;
  /** Memory outside of the JavaScript heap as an ArrayBuffer, without a copy. */
  memoryAt(address: bigint, bytes: number): ArrayBuffer;
}

let libc: Libc | null | undefined;

/**
 * The C library through `node:ffi`. Undefined where that does not exist: an older Node.js, `--no-experimental-ffi`, a
 * permission model without `--allow-ffi`, Windows. Loaded on first use; Node.js 26 then prints one
 * `ExperimentalWarning`.
 */
export function loadLibc(): Libc | undefined {
  libc ??= load() ?? null;
  return libc ?? undefined;
}

function load(): Libc | undefined {
  if (platform === 'win32') return undefined;
  try {
    const ffi = createRequire(import.meta.url)('node:ffi') as typeof import('node:ffi');
    const { functions } = ffi.dlopen(null, {
      mmap: { arguments: ['u64', 'u64', 'i32', 'i32', 'i32', 'i64'], return: 'i64' },
      munmap: { arguments: ['u64', 'u64'], return: 'i32' },
      mincore: { arguments: ['u64', 'u64', 'pointer'], return: 'i32' },
      getpagesize: { arguments: [], return: 'i32' },
      flock: { arguments: ['i32', 'i32'], return: 'i32' },
    });
    const ofLinux =
      platform === 'linux' &&
      ffi.dlopen(null, { posix_fadvise: { arguments: ['i32', 'i64', 'i64', 'i32'], return: 'i32' } })
        .functions;
    return {
      ...functions,
      ...ofLinux,
      memoryAt: (address, bytes) => ffi.toArrayBuffer(address, bytes, false),
    };
  } catch {
    return undefined;
  }
}
