import { Buffer } from 'node:buffer';
import { copyInto } from './copy-into.ts';

/** The formats in which `abstract-level` passes keys and values. */
export type Format = 'utf8' | 'buffer' | 'view';
export type Encoded = string | Uint8Array;

const NO_MEMORY = new ArrayBuffer(0);

/** The bytes of a key or value, without a copy if possible. */
export function toBytes(data: Encoded): Uint8Array {
  return typeof data === 'string' ? Buffer.from(data, 'utf8') : data;
}

/** Converts bytes in the engine's memory to the requested format. */
export class FormatReader {
  // The engine uses few large buffers, so one view of the latest serves most texts.
  #memory: ArrayBufferLike = NO_MEMORY;
  #buffer: Buffer = Buffer.from(NO_MEMORY);

  /** A copy of `bytes[start .. end)`: text, Buffer or Uint8Array. */
  read(bytes: Uint8Array, start: number, end: number, format: Format): Encoded {
    if (format === 'utf8') {
      if (bytes.buffer !== this.#memory) {
        this.#memory = bytes.buffer;
        this.#buffer = Buffer.from(bytes.buffer);
      }
      const offset = bytes.byteOffset;
      return this.#buffer.toString('utf8', offset + start, offset + end);
    }
    const length = end - start;
    const copy = format === 'buffer' ? Buffer.allocUnsafe(length) : new Uint8Array(length);
    copyInto(copy, 0, bytes, start, end);
    return copy;
  }

  /** Drops the reference to the engine's memory, so that it can be freed. */
  clear(): void {
    this.#memory = NO_MEMORY;
    this.#buffer = Buffer.from(NO_MEMORY);
  }
}

/** Converts bytes that belong to the caller. Copies only text. */
export function ownedAs(bytes: Uint8Array, format: Format): Encoded {
  if (format === 'view') return bytes;
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return format === 'buffer' ? buffer : buffer.toString('utf8');
}
