/**
 * Reads a JSON document sequentially. Members can have any order, and members that the caller does not read are
 * skipped, so that gateways can add new ones.
 *
 * Unlike `JSON.parse`, it can return the source text of a value, so that stored JSON values stay unchanged.
 *
 * Every method throws a SyntaxError when the document has something else.
 */
export class JsonReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Reads an object. @param member reads the value of the member, or skips it */
  object(member: (name: string) => void): void {
    this.#expect('{');
    if (this.#takes('}')) return;
    do {
      const name = this.string();
      this.#expect(':');
      this.#readOrSkip(() => member(name));
    } while (this.#takes(','));
    this.#expect('}');
  }

  /** Reads an array. @param element reads the element, or skips it */
  array(element: () => void): void {
    this.#expect('[');
    if (this.#takes(']')) return;
    do this.#readOrSkip(element);
    while (this.#takes(','));
    this.#expect(']');
  }

  /** The source text of the next value. Its content is not validated. */
  source(): string {
    const start = this.#skipBlanks();
    this.#at = valueEnd(this.#text, start);
    if (this.#at === start) throw new SyntaxError(`no JSON value at character ${start}`);
    return this.#text.slice(start, this.#at);
  }

  value(): unknown {
    return JSON.parse(this.source());
  }

  string(): string {
    const value = this.value();
    if (typeof value !== 'string') throw new SyntaxError('not a string');
    return value;
  }

  /** The document must end here. */
  end(): void {
    if (this.#skipBlanks() < this.#text.length) throw new SyntaxError('text behind the document');
  }

  #readOrSkip(read: () => void): void {
    const start = this.#skipBlanks();
    read();
    if (this.#at === start) this.source();
  }

  #takes(char: string): boolean {
    if (this.#text[this.#skipBlanks()] !== char) return false;
    this.#at++;
    return true;
  }

  #expect(char: string): void {
    if (!this.#takes(char)) throw new SyntaxError(`no ${char} at character ${this.#at}`);
  }

  #skipBlanks(): number {
    while (isBlank(this.#text[this.#at])) this.#at++;
    return this.#at;
  }
}

function isBlank(char: string | undefined): boolean {
  return char === ' ' || char === '\n' || char === '\r' || char === '\t';
}

/** The end of the value that begins at `start`; the end of the text if it is incomplete. */
function valueEnd(text: string, start: number): number {
  let depth = 0;
  for (let at = start; at < text.length; at++) {
    const char = text[at];
    if (char === '"') {
      at = stringEnd(text, at);
      if (depth === 0) return at + 1;
    } else if (char === '{' || char === '[') {
      depth++;
    } else if (char === '}' || char === ']') {
      // This character follows a number or a literal, and belongs to the enclosing value.
      if (depth === 0) return at;
      if (--depth === 0) return at + 1;
    } else if (depth === 0 && (char === ',' || char === ':' || isBlank(char))) {
      return at;
    }
  }
  return text.length;
}

/** Position of the quote that ends the string whose first quote is at `start`. */
function stringEnd(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at++) {
    if (text[at] === '\\') at++;
    else if (text[at] === '"') return at;
  }
  return text.length;
}
