import { loadU32, storeU32 } from '@holdfast/io';

/** LEB128 for integers in 0 .. 2^31-1: seven bits per byte, low bits first, high bit set on all but the last byte. */

/** Longest encoded integer in a table, in bytes. */
export const VARINT_BYTES_MAX = 5;

/** Writes `value` and returns the offset after it. */
export function writeVarint(target: Uint8Array, offset: number, value: number): number {
  let rest = value;
  let at = offset;
  while (rest > 0x7f) {
    target[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  target[at++] = rest;
  return at;
}

/** Reads consecutive varints with bounds checks. Not for hot loops. */
export class VarintReader {
  readonly bytes: Uint8Array;
  readonly end: number;
  offset: number;

  constructor(bytes: Uint8Array, offset = 0, end: number = bytes.length) {
    this.bytes = bytes;
    this.offset = offset;
    this.end = end;
  }

  /** The next integer, or -1 when the bytes end or the number is 2^31 or more. */
  next(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      if (this.offset >= this.end) return -1;
      const byte = this.bytes[this.offset++]!;
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value < 2 ** 31 ? value : -1;
    }
    return -1;
  }

  /** A view of the next `length` bytes, or undefined when there are fewer. */
  take(length: number): Uint8Array | undefined {
    return this.skip(length) ? this.bytes.subarray(this.offset - length, this.offset) : undefined;
  }

  /** Moves behind the next `length` bytes. False when there are fewer. */
  skip(length: number): boolean {
    if (length < 0 || this.end - this.offset < length) return false;
    this.offset += length;
    return true;
  }

  /** The next 8 bytes as an integer below 2^53, or -1. */
  u53(): number {
    if (!this.skip(8)) return -1;
    const value = loadU32(this.bytes, this.offset - 4) * 2 ** 32 + loadU32(this.bytes, this.offset - 8);
    return Number.isSafeInteger(value) ? value : -1;
  }
}

/** A growing buffer for small structures: manifest edits, properties. */
export class ByteWriter {
  /** V8 allocates an array of this size in its heap, which is much faster than the memory of a larger one. */
  #bytes = new Uint8Array(64);
  length = 0;

  varint(value: number): this {
    this.#reserve(VARINT_BYTES_MAX);
    this.length = writeVarint(this.#bytes, this.length, value);
    return this;
  }

  u53(value: number): this {
    this.#reserve(8);
    storeU32(this.#bytes, this.length, value >>> 0);
    storeU32(this.#bytes, this.length + 4, Math.floor(value / 2 ** 32));
    this.length += 8;
    return this;
  }

  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.length);
    this.length += bytes.length;
    return this;
  }

  /** Writes the length, then the bytes. */
  string(bytes: Uint8Array): this {
    return this.varint(bytes.length).raw(bytes);
  }

  /** A copy of the written bytes. */
  finish(): Uint8Array {
    return this.#bytes.slice(0, this.length);
  }

  #reserve(more: number): void {
    if (this.length + more <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.length + more, this.#bytes.length * 2));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}
