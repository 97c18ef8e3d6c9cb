import { createRequire } from 'node:module';

/** Interval between two looks at the resident memory, in milliseconds. */
const POLL_INTERVAL_MS = 500;

let trim: (() => void) | undefined;

/**
 * Returns the free pages of the C library to the system: `malloc_trim` of glibc. Does nothing without `node:ffi`, and with other
 * C libraries.
 */
export function returnFreePages(): void {
  trim ??= loadTrim();
  trim();
}

/**
 * Calls {@link returnFreePages} whenever the process has more resident memory than `bytes`. Buffers of many sizes and lifetimes
 * leave holes that glibc keeps, for each thread. Below the limit the holes
 * stay, because a page that is used again costs less than a new one.
 *
 * @returns ends this
 */
export function returnFreePagesAbove(bytes: number): () => void {
  const timer = setInterval(() => {
    if (process.memoryUsage.rss() > bytes) returnFreePages();
  }, POLL_INTERVAL_MS).unref();
  return () => clearInterval(timer);
}

function loadTrim(): () => void {
  try {
    const ffi = createRequire(import.meta.url)('node:ffi') as typeof import('node:ffi');
    const { functions } = ffi.dlopen(null, { malloc_trim: { arguments: ['u64'], return: 'i32' } });
    return () => void functions.malloc_trim(0n);
  } catch {
    return () => undefined;
  }
}
