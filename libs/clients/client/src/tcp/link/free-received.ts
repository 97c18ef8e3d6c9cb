import type { Connection } from '@holdfast/io';
import { FRAME_HEADER_BYTES, TRACE_CONTEXT_BYTES } from '@holdfast/wire';

/** Frees the buffer of a received frame, if it contains nothing else. Large frames have a buffer of their own. */
export function freeReceived(
  connection: Connection | undefined,
  { buffer, byteOffset, byteLength }: Uint8Array,
): void {
  const isFirst = byteOffset <= FRAME_HEADER_BYTES + TRACE_CONTEXT_BYTES;
  const isLast = byteOffset + byteLength === buffer.byteLength;
  if (isFirst && isLast) connection?.free?.(new Uint8Array(buffer));
}
