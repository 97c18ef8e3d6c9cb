import { HoldfastError } from '@holdfast/client';
import { JSON_DEPTH_MAX } from '@holdfast/json';

/**
 * Versions of V8's format for structured clones whose simple values are written alike: Node 20 to 26 write 15, Deno 2.9
 * writes 16. Values of a later one stay as they are.
 */
const VERSION_MIN = 13;
const VERSION_MAX = 16;
/** The version in which Node.js reads and writes values. */
export const NODE_VERSION = 15;
export const VERSION_TAG = 0xff;
/** Longer integers stay as they are: their decimal digits take a time that grows with the square of the length. Bytes. */
const BIGINT_BYTES_MAX = 128;
/**
 * Most members and elements of a value from or for Deno KV.
 *
 * The conversion of a written one cannot pause. Deno itself sends at most 64 KiB.
 */
export const V8_PARTS_MAX = 65_536;

/** Tags of `value-serializer.cc` in V8. */
export const Tag = {
  padding: 0x00,
  null: code('0'),
  true: code('T'),
  false: code('F'),
  int32: code('I'),
  uint32: code('U'),
  double: code('N'),
  bigint: code('Z'),
  latin1: code('"'),
  utf16: code('c'),
  object: code('o'),
  objectEnd: code('{'),
  array: code('A'),
  arrayEnd: code('$'),
  sparseArray: code('a'),
  sparseArrayEnd: code('@'),
} as const;

/**
 * The JSON text of a value that V8 has serialized; undefined when JSON has no equal one: for dates, maps, `undefined`, -0,
 * holes, two references to one object, and damaged bytes.
 *
 * @throws HoldfastError `HF_VALUE_TOO_LARGE` beyond {@link V8_PARTS_MAX}
 */
export function jsonOfV8(bytes: Uint8Array): string | undefined {
  const reader = V8Reader.begin(bytes);
  const json = reader?.value(0);
  return reader?.isAtEnd === true ? json : undefined;
}

/** The value of a serialized `bigint`; undefined for other values, and above 1,024 bits. */
export function bigintOfV8(bytes: Uint8Array): bigint | undefined {
  const reader = V8Reader.begin(bytes);
  const integer = reader?.bigint();
  return reader?.isAtEnd === true ? integer : undefined;
}

export function tooManyParts(): HoldfastError {
  const detail = `a value of Deno KV has at most ${V8_PARTS_MAX} members and elements`;
  return new HoldfastError('HF_VALUE_TOO_LARGE', { detail });
}

class V8Reader {
  readonly #bytes: Buffer;
  #at: number;
  #parts = 0;

  /** Undefined for a version that is not known. */
  static begin(bytes: Uint8Array): V8Reader | undefined {
    const isKnown = bytes[0] === VERSION_TAG && bytes[1] >= VERSION_MIN && bytes[1] <= VERSION_MAX;
    return isKnown ? new V8Reader(bytes, 2) : undefined;
  }

  private constructor({ buffer, byteOffset, length }: Uint8Array, at: number) {
    this.#bytes = Buffer.from(buffer, byteOffset, length);
    this.#at = at;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  value(depth: number): string | undefined {
    if (this.#parts++ > V8_PARTS_MAX) throw tooManyParts();
    const tag = this.#tag();
    switch (tag) {
      case Tag.null:
        return 'null';
      case Tag.true:
        return 'true';
      case Tag.false:
        return 'false';
      case Tag.int32:
      case Tag.uint32:
      case Tag.double: {
        const number = this.#number(tag);
        return Number.isFinite(number) && !Object.is(number, -0) ? numberText(number) : undefined;
      }
      case Tag.bigint: {
        // Only an integer that no number can hold is read from JSON as a `bigint` again.
        const integer = depth > 0 ? this.#integer() : undefined;
        return integer === undefined || Number.isSafeInteger(Number(integer)) ? undefined : String(integer);
      }
      case Tag.latin1:
      case Tag.utf16: {
        const text = this.#text(tag);
        return text === undefined ? undefined : JSON.stringify(text);
      }
      case Tag.object:
        return depth < JSON_DEPTH_MAX ? this.#object(depth) : undefined;
      case Tag.array:
        return depth < JSON_DEPTH_MAX ? this.#array(depth) : undefined;
      case Tag.sparseArray:
        return depth < JSON_DEPTH_MAX ? this.#sparseArray(depth) : undefined;
      default:
        return undefined;
    }
  }

  bigint(): bigint | undefined {
    return this.#tag() === Tag.bigint ? this.#integer() : undefined;
  }

  #integer(): bigint | undefined {
    // Bit 0 is the sign, the others are the number of bytes.
    const bits = this.#varint();
    const length = bits >>> 1;
    if (length > BIGINT_BYTES_MAX || length > this.#bytes.length - this.#at) return undefined;
    const digits = this.#bytes.subarray(this.#at, this.#at + length).toReversed();
    this.#at += length;
    const size = BigInt(`0x0${Buffer.from(digits).toString('hex')}`);
    return (bits & 1) === 1 ? -size : size;
  }

  #object(depth: number): string | undefined {
    const members: string[] = [];
    while (this.#bytes[this.#at] !== Tag.objectEnd) {
      const name = this.#name();
      const value = name === undefined ? undefined : this.value(depth + 1);
      if (value === undefined) return undefined;
      members.push(`${JSON.stringify(name)}:${value}`);
    }
    this.#at++;
    return this.#varint() === members.length ? `{${members.join(',')}}` : undefined;
  }

  /** An array without holes and without named properties. */
  #array(depth: number): string | undefined {
    const length = this.#varint();
    // An element has at least one byte.
    if (length > this.#bytes.length - this.#at) return undefined;
    const elements: string[] = [];
    for (let i = 0; i < length; i++) {
      const element = this.value(depth + 1);
      if (element === undefined) return undefined;
      elements.push(element);
    }
    const isWhole =
      this.#bytes[this.#at++] === Tag.arrayEnd && this.#varint() === 0 && this.#varint() === length;
    return isWhole ? `[${elements.join(',')}]` : undefined;
  }

  /**
   * An array as pairs of an index and an element. V8 uses this form for every array that could have holes, even if it has
   * none, such as the results of `structuredClone`, `new Array(n)` and an optimized `map`.
   */
  #sparseArray(depth: number): string | undefined {
    const length = this.#varint();
    const elements: string[] = [];
    for (let i = 0; i < length; i++) {
      const element = this.#name() === String(i) ? this.value(depth + 1) : undefined;
      if (element === undefined) return undefined;
      elements.push(element);
    }
    const isWhole =
      this.#tag() === Tag.sparseArrayEnd && this.#varint() === length && this.#varint() === length;
    return isWhole ? `[${elements.join(',')}]` : undefined;
  }

  /** Names that look like an index are written as numbers. */
  #name(): string | undefined {
    const tag = this.#tag();
    if (tag === Tag.latin1 || tag === Tag.utf16) return this.#text(tag);
    const number = tag === Tag.int32 || tag === Tag.uint32 || tag === Tag.double ? this.#number(tag) : -1;
    return Number.isInteger(number) && number >= 0 ? String(number) : undefined;
  }

  #tag(): number | undefined {
    while (this.#bytes[this.#at] === Tag.padding) this.#at++;
    return this.#bytes[this.#at++];
  }

  #number(tag: number): number {
    if (tag === Tag.double) {
      const at = this.#at;
      this.#at += 8;
      return this.#at <= this.#bytes.length ? this.#bytes.readDoubleLE(at) : Number.NaN;
    }
    const value = this.#varint();
    // Zigzag: 0, -1, 1, -2, …
    return tag === Tag.int32 ? (value >>> 1) ^ -(value & 1) : value;
  }

  #text(tag: number): string | undefined {
    const length = this.#varint();
    const start = this.#at;
    if (length > this.#bytes.length - start) return undefined;
    this.#at += length;
    return this.#bytes.toString(tag === Tag.latin1 ? 'latin1' : 'utf16le', start, this.#at);
  }

  /** An unsigned number of 32 bits. At the end of the bytes it is greater than any length. */
  #varint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) return 0xffff_ffff;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    return 0xffff_ffff;
  }
}

/** Readers that distinguish numbers from long integers take whole numbers beyond 2^53 for the latter. */
function numberText(number: number): string {
  const text = String(number);
  return Number.isInteger(number) && !Number.isSafeInteger(number) && !text.includes('e')
    ? `${text}.0`
    : text;
}

function code(character: string): number {
  return character.charCodeAt(0);
}
