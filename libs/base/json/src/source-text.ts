import { decodeUtf8 } from '@holdfast/io';
import { Char, HIGH_BITS, skipPlain, skipPlainWords, skipString, toWords } from './scanner.ts';

const NAME_SLOTS = 64;
/** A shorter document has too few names to repay their table. */
const NAMES_BYTES_MIN = 8192;

/**
 * The text at the byte positions that the scanner finds in one document. Decoding the document once and slicing the result is
 * several times faster than decoding each token.
 */
export class SourceText {
  readonly #bytes: Uint8Array;
  readonly #words: Int32Array;
  readonly #text: string;
  /** Recent results of {@link name}. */
  #names: string[] | undefined;
  /** The position that was converted last, in bytes and in UTF-16 code units. */
  #byteAt = 0;
  #charAt = 0;

  /** @throws SyntaxError when the bytes are not UTF-8. */
  constructor(bytes: Uint8Array) {
    const text = decodeUtf8(bytes);
    if (text === undefined) throw new SyntaxError('the document is not UTF-8');
    this.#bytes = bytes;
    this.#words = toWords(bytes);
    this.#text = text;
  }

  /** Converts a byte position to a position in the text. The cost is the distance from the previous call. */
  charIndex(at: number): number {
    const bytes = this.#bytes;
    if (bytes.length === this.#text.length) return at;
    let chars = this.#charAt;
    const words = this.#words;
    for (let i = this.#byteAt; i < at;) {
      const start = i;
      // Most of a long string is usually ASCII, which is skipped four bytes at a time.
      if (words.length > 0 && (i & 3) === 0) while (i + 4 <= at && (words[i >> 2] & HIGH_BITS) === 0) i += 4;
      chars += i > start ? i - start : countCodeUnits(bytes[i++]);
    }
    for (let i = at; i < this.#byteAt; i++) chars -= countCodeUnits(bytes[i]);
    this.#byteAt = at;
    this.#charAt = chars;
    return chars;
  }

  slice(start: number, end: number): string {
    return this.#text.slice(this.charIndex(start), this.charIndex(end));
  }

  /**
   * Like {@link skipString}, and faster for long strings.
   *
   * @param escapedBytesMax fails if the string continues for longer after its first escape sequence
   */
  skipString(at: number, escapedBytesMax = Number.POSITIVE_INFINITY): number {
    const bytes = this.#bytes;
    const { length } = bytes;
    const next =
      this.#words.length === 0
        ? skipPlain(bytes, at + 1, length)
        : skipPlainWords(this.#words, bytes, at + 1, length);
    // Otherwise the scanner continues after the plain part, as if the string began there.
    return bytes[next] === Char.quote
      ? next + 1
      : skipString(bytes, next - 1, Math.min(length, next + escapedBytesMax));
  }

  /** The value of the valid string in `[start, end)`, which includes its quotes. */
  string(start: number, end: number): string {
    return this.characters(start + 1, end - 1);
  }

  /** Like {@link string}, for the name of a member. A long document repeats its names, and V8 hashes and interns one string only once. */
  name(start: number, end: number): string {
    if (this.#bytes.length < NAMES_BYTES_MIN) return this.string(start, end);
    const bytes = this.#bytes;
    const length = end - start - 2;
    const names = (this.#names ??= Array.from({ length: NAME_SLOTS }, () => ''));
    const slot = (length + 7 * bytes[start + 1] + bytes[end - 2]) % NAME_SLOTS;
    const known = names[slot];
    let same = 0;
    while (same < known.length && known.charCodeAt(same) === bytes[start + 1 + same]) same++;
    if (same === length && known.length === length) return known;
    const name = this.string(start, end);
    // With a character for each byte, it is ASCII without escape sequences.
    if (name.length === length) names[slot] = name;
    return name;
  }

  /** The value of a valid part of a string. It must not begin or end inside an escape sequence. */
  characters(start: number, end: number): string {
    // A slice is a view of the document, which the garbage collector does not have to copy.
    const content = this.slice(start, end);
    return content.includes('\\') ? (JSON.parse(`"${content}"`) as string) : content;
  }
}

/** A continuation byte adds nothing to the text, and the first of four bytes adds a surrogate pair. */
function countCodeUnits(byte: number): number {
  return byte < 0x80 ? 1 : byte < 0xc0 ? 0 : byte < 0xf0 ? 1 : 2;
}
