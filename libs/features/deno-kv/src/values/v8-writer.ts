import { HoldfastError } from '@holdfast/client';
import {
  Char,
  parseExactNumber,
  skipColon,
  skipComma,
  skipSpace,
  skipValue,
  SourceText,
} from '@holdfast/json';
import { NODE_VERSION, Tag, tooManyParts, V8_PARTS_MAX, VERSION_TAG } from './v8-json.ts';

/**
 * Longest number in a JSON document that Deno KV can read, in digits.
 *
 * The time to convert one grows faster than its length.
 */
const KV_NUMBER_DIGITS_MAX = 1000;
/** Length of a step, in bytes of JSON. */
const STEP_BYTES = 8 * 1024;
/** The length of an array precedes its elements, so this many bytes are kept for it. V8 accepts a varint with leading zeros. */
const LENGTH_BYTES = 3;
/** Room for a tag with its varints or its double. */
const HEAD_BYTES_MAX = 16;
/** The length of a string up to this size is a varint of one byte. */
const SHORT_BYTES_MAX = 127;
const BEYOND_LATIN1 = /[\u0100-\uffff]/;

/** An object or array that is being written. */
interface Container {
  /** The position of its content in the output. */
  readonly start: number;
  /** For an object: the names so far, each with its place in `memberStarts`. */
  readonly members: Map<string, number> | undefined;
  /** The position of each member in the output. */
  readonly memberStarts: number[];
  /** For an array: the number of elements so far. */
  length: number;
}

/**
 * Translates a valid JSON document to V8's format for structured clones. `JSON.parse` and `v8.serialize` cannot pause, and
 * take more than 100 ms for some documents. This writer works in steps, and does not create the objects of the document.
 */
export class V8Writer {
  readonly #json: Uint8Array;
  readonly #text: SourceText;
  #at = 0;
  #output: Buffer;
  #length = 0;

  constructor(json: Uint8Array) {
    this.#json = json;
    this.#text = new SourceText(json);
    this.#output = Buffer.allocUnsafe(json.length + 4 * HEAD_BYTES_MAX);
  }

  /**
   * @throws HoldfastError `HF_BAD_REQUEST` for a number that JavaScript would change, or beyond {@link KV_NUMBER_DIGITS_MAX};
   * `HF_VALUE_TOO_LARGE` beyond {@link V8_PARTS_MAX}
   */
  *document(): Generator<undefined, Uint8Array, undefined> {
    const json = this.#json;
    const open: Container[] = [];
    let parts = 0;
    let stepEndsAt = STEP_BYTES;
    this.#tag(VERSION_TAG);
    this.#varint(NODE_VERSION);
    this.#at = skipSpace(json, 0, json.length);
    do {
      if (this.#at > stepEndsAt) {
        yield;
        stepEndsAt = this.#at + STEP_BYTES;
      }
      const parent = open.at(-1);
      if (
        parent !== undefined &&
        (json[this.#at] === Char.closeObject || json[this.#at] === Char.closeArray)
      ) {
        this.#close(parent);
        open.pop();
      } else {
        if (parts++ > V8_PARTS_MAX) throw tooManyParts();
        if (parent !== undefined) this.#beginItem(parent);
        if (json[this.#at] === Char.openObject || json[this.#at] === Char.openArray) {
          open.push(this.#open());
          continue;
        }
        this.#scalar();
      }
      this.#at = skipComma(json, this.#at);
    } while (open.length > 0);
    return this.#output.subarray(0, this.#length);
  }

  #open(): Container {
    const isObject = this.#json[this.#at] === Char.openObject;
    this.#at = skipSpace(this.#json, this.#at + 1, this.#json.length);
    this.#tag(isObject ? Tag.object : Tag.array);
    if (!isObject) this.#length += LENGTH_BYTES;
    return { start: this.#length, members: isObject ? new Map() : undefined, memberStarts: [], length: 0 };
  }

  #close({ start, members, length }: Container): void {
    this.#at++;
    this.#tag(members === undefined ? Tag.arrayEnd : Tag.objectEnd);
    // For an array, this is the number of its named properties.
    this.#varint(members?.size ?? 0);
    if (members !== undefined) return;
    this.#varint(length);
    this.#output[start - 3] = (length & 0x7f) | 0x80;
    this.#output[start - 2] = ((length >>> 7) & 0x7f) | 0x80;
    this.#output[start - 1] = length >>> 14;
  }

  #beginItem(parent: Container): void {
    const { members, memberStarts } = parent;
    parent.length++;
    if (members === undefined) return;
    memberStarts.push(this.#length);
    const start = this.#at;
    this.#string();
    const name = this.#text.string(start, this.#at);
    this.#at = skipColon(this.#json, this.#at, this.#json.length);
    // The last of several members with one name counts, as for `JSON.parse`. V8 rejects repeated names, but skips padding.
    const earlier = members.get(name);
    if (earlier !== undefined)
      this.#output.fill(Tag.padding, memberStarts[earlier], memberStarts[earlier + 1]);
    members.set(name, memberStarts.length - 1);
  }

  #scalar(): void {
    const start = this.#at;
    const first = this.#json[start];
    if (first === Char.quote) return this.#string();
    this.#at = skipValue(this.#json, start, this.#json.length, 0);
    if (first === Char.lowerN) this.#tag(Tag.null);
    else if (first === Char.lowerT) this.#tag(Tag.true);
    else if (first === Char.lowerF) this.#tag(Tag.false);
    else this.#number(parseNumber(this.#text.slice(start, this.#at)));
  }

  #string(): void {
    if (this.#copyShortString()) return;
    const start = this.#at;
    this.#at = this.#text.skipString(start);
    const text = this.#text.string(start, this.#at);
    const isWide = BEYOND_LATIN1.test(text);
    const bytes = isWide ? 2 * text.length : text.length;
    this.#tag(isWide ? Tag.utf16 : Tag.latin1, bytes);
    this.#varint(bytes);
    this.#length += this.#output.write(text, this.#length, bytes, isWide ? 'utf16le' : 'latin1');
  }

  /** Copies a short ASCII string without escapes, which is faster than decoding it. @returns false for other strings */
  #copyShortString(): boolean {
    const json = this.#json;
    const first = this.#at + 1;
    this.#tag(Tag.latin1, SHORT_BYTES_MAX);
    const output = this.#output;
    const to = this.#length + 1;
    for (let i = 0; i <= SHORT_BYTES_MAX; i++) {
      const byte = json[first + i];
      if (byte === Char.quote) {
        output[to - 1] = i;
        this.#length = to + i;
        this.#at = first + i + 1;
        return true;
      }
      if (byte === Char.backslash || byte >= 0x80) break;
      output[to + i] = byte;
    }
    this.#length--;
    return false;
  }

  #number(value: number | bigint): void {
    if (typeof value === 'bigint') {
      const hex = (value < 0n ? -value : value).toString(16);
      // Whole words of 64 bits, with the least significant byte first.
      const digits = Buffer.from(hex.padStart(Math.ceil(hex.length / 16) * 16, '0'), 'hex').toReversed();
      this.#tag(Tag.bigint, digits.length);
      this.#varint(2 * digits.length + (value < 0n ? 1 : 0));
      this.#output.set(digits, this.#length);
      this.#length += digits.length;
    } else if (Object.is(value | 0, value)) {
      this.#tag(Tag.int32);
      // Zigzag: 0, -1, 1, -2, …
      this.#varint(((value << 1) ^ (value >> 31)) >>> 0);
    } else {
      this.#tag(Tag.double);
      this.#length = this.#output.writeDoubleLE(value, this.#length);
    }
  }

  /** Writes a tag, and makes room for what follows it. */
  #tag(tag: number, contentBytes = 0): void {
    const needed = this.#length + HEAD_BYTES_MAX + contentBytes;
    if (needed > this.#output.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, 2 * this.#output.length));
      this.#output.copy(larger, 0, 0, this.#length);
      this.#output = larger;
    }
    this.#output[this.#length++] = tag;
  }

  #varint(value: number): void {
    let rest = value;
    for (; rest >= 0x80; rest >>>= 7) this.#output[this.#length++] = (rest & 0x7f) | 0x80;
    this.#output[this.#length++] = rest;
  }
}

function parseNumber(source: string): number | bigint {
  if (source.length - (source.startsWith('-') ? 1 : 0) > KV_NUMBER_DIGITS_MAX) {
    const detail = `the value has a number with more than ${KV_NUMBER_DIGITS_MAX} digits, which Deno KV cannot read`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  try {
    return parseExactNumber(source);
  } catch (cause) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: (cause as RangeError).message, cause });
  }
}
