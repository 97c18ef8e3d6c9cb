import { assert, briefBytes, EMPTY_BYTES, loadU32, storeU32 } from '@holdfast/io';

/** Length of a field without a value. */
const NOTHING = 0xffff_ffff;

/** A list of byte strings, each after its length (u32, little-endian). */
export function encodeFields(fields: readonly (Uint8Array | undefined)[]): Uint8Array {
  let length = 0;
  for (const field of fields) length += 4 + (field?.length ?? 0);
  const bytes = briefBytes(length);
  let at = 0;
  for (const field of fields) {
    storeU32(bytes, at, field?.length ?? NOTHING);
    at += 4;
    if (field === undefined) continue;
    bytes.set(field, at);
    at += field.length;
  }
  return bytes;
}

/** Reads what {@link encodeFields} has written: views of `bytes`. */
export class FieldReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  next(): Uint8Array {
    const field = this.maybe();
    assert(field !== undefined, 'the field has a value');
    return field;
  }

  maybe(): Uint8Array | undefined {
    const start = this.#at + 4;
    assert(start <= this.#bytes.length, 'a record has all its fields');
    const length = loadU32(this.#bytes, this.#at);
    this.#at = length === NOTHING ? start : start + length;
    assert(this.#at <= this.#bytes.length, 'a field ends inside its record');
    if (length === NOTHING) return undefined;
    return length === 0 ? EMPTY_BYTES : this.#bytes.subarray(start, this.#at);
  }

  /** Calls `read` for each of `count` elements. */
  list<T>(count: number, read: (position: number) => T): T[] {
    const elements: T[] = [];
    for (let i = 0; i < count; i++) elements.push(read(i));
    return elements;
  }
}
