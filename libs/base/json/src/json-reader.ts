import { Char, isDigit, skipSpace, skipValue } from './scanner.ts';
import { SourceText } from './source-text.ts';

/** The levels of a response around a stored value, which do not count towards the depth of that value. */
const ENVELOPE_LEVELS = 8;

/**
 * Reads a JSON document sequentially. Members can have any order, and members that the caller does not read are
 * skipped, so that gateways can add new ones.
 *
 * Unlike `JSON.parse`, it can return the source text of a value, so that stored JSON values stay unchanged.
 *
 * The constructor and every method throw a SyntaxError when the document has something else.
 */
export class JsonReader {
  readonly #bytes: Uint8Array;
  readonly #text: SourceText;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#text = new SourceText(bytes);
  }

  /** Reads an object. @param member reads the value of the member, or skips it */
  object(member: (name: string) => void): void {
    this.#expect(Char.openObject);
    if (this.#takes(Char.closeObject)) return;
    do {
      const start = this.#skipString();
      const name = this.#text.name(start, this.#at);
      this.#expect(Char.colon);
      this.#readOrSkip(member, name);
    } while (this.#takes(Char.comma));
    this.#expect(Char.closeObject);
  }

  /** Reads an array. @param element reads the element, or skips it */
  array(element: () => void): void {
    this.#expect(Char.openArray);
    if (this.#takes(Char.closeArray)) return;
    do this.#readOrSkip(element, undefined);
    while (this.#takes(Char.comma));
    this.#expect(Char.closeArray);
  }

  /** The source text of the next value. */
  source(): string {
    const start = this.#skipValue();
    return this.#text.slice(start, this.#at);
  }

  /** Like {@link source}: a view of the document. */
  sourceBytes(): Uint8Array {
    const start = this.#skipValue();
    return this.#bytes.subarray(start, this.#at);
  }

  value(): unknown {
    return JSON.parse(this.source());
  }

  /** A safe integer that is written with digits only. */
  count(): number {
    const start = this.#skipValue();
    let count = 0;
    for (let at = start; at < this.#at; at++)
      count = isDigit(this.#bytes[at]) ? 10 * count + (this.#bytes[at] - Char.zero) : Number.NaN;
    if (!Number.isSafeInteger(count)) throw new SyntaxError(`no count at byte ${start}`);
    return count;
  }

  string(): string {
    const start = this.#skipString();
    return this.#text.string(start, this.#at);
  }

  /** The document must end here. */
  end(): void {
    if (this.#skipSpace() < this.#bytes.length) throw new SyntaxError('text behind the document');
  }

  #readOrSkip<T>(read: (argument: T) => void, argument: T): void {
    const start = this.#skipSpace();
    read(argument);
    if (this.#at === start) this.#skipValue();
  }

  /** @returns the position where the value began */
  #skipValue(): number {
    const bytes = this.#bytes;
    const start = this.#skipSpace();
    this.#at =
      bytes[start] === Char.quote
        ? this.#text.skipString(start)
        : skipValue(bytes, start, bytes.length, -ENVELOPE_LEVELS);
    if (this.#at < 0) throw new SyntaxError(`no JSON value at byte ${start}`);
    return start;
  }

  #skipString(): number {
    const start = this.#skipValue();
    if (this.#bytes[start] !== Char.quote) throw new SyntaxError('not a string');
    return start;
  }

  #takes(byte: number): boolean {
    if (this.#bytes[this.#skipSpace()] !== byte) return false;
    this.#at++;
    return true;
  }

  #expect(byte: number): void {
    if (!this.#takes(byte)) throw new SyntaxError(`no ${String.fromCharCode(byte)} at byte ${this.#at}`);
  }

  #skipSpace(): number {
    this.#at = skipSpace(this.#bytes, this.#at, this.#bytes.length);
    return this.#at;
  }
}
