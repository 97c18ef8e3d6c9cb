/** Smaller pieces cost less at the next collection than now, in bytes. */
const FREED_BYTES_MIN = 4 * 1024;

/**
 * Frees the memory of `bytes` now. They are empty afterwards, so nothing else may refer to them. Has no effect on small
 * pieces, and on views of a part of a buffer.
 *
 * V8 starts a full collection whenever 64 MB of buffers have been allocated since the last one, which delays all requests
 * of the process by tens of milliseconds. So large buffers must not wait for it (docs/adr/0015-runtime.md).
 */
export function freeMemory({ buffer, byteLength }: Uint8Array): void {
  if (byteLength < FREED_BYTES_MIN || byteLength !== buffer.byteLength) return;
  if (buffer instanceof ArrayBuffer) buffer.transfer(0);
}
