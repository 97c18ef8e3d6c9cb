import { JSON_DEPTH_MAX } from '@holdfast/index';
import { decodeUtf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';

/** A member that keeps its original text. The syntax is checked, and numbers are not rounded. */
export class RawJson {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type StrictJson =
  | null
  | boolean
  | number
  | string
  | RawJson
  | readonly StrictJson[]
  | { readonly [name: string]: StrictJson };

type Steps<T> = Generator<undefined, T, undefined>;

/** A raw member of the document itself can be a list of values, such as the parameters of a statement. */
const LIST_LEVELS = 1;
const NO_MEMBERS: ReadonlySet<string> = new Set();
/** Length of a step of {@link strictJsonSteps}, in characters. */
const STEP_CHARS = 32 * 1024;
/** Most JSON values in the body of a request, not counting what is inside the values to store and the parameters of a query. */
const BODY_VALUES_MAX = 32_768;
/** Longer strings are parsed by the engine, which is faster for them. */
const PLAIN_LENGTH_MAX = 64;
const ESCAPE = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y;
const NUMBER = /-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?/y;
const [QUOTE, BACKSLASH, SPACE, COMMA, COLON] = [0x22, 0x5c, 0x20, 0x2c, 0x3a];
const [OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] = [0x7b, 0x7d, 0x5b, 0x5d];
const [TAB, LINE_FEED, CARRIAGE_RETURN] = [0x09, 0x0a, 0x0d];
const [ZERO, NINE] = [0x30, 0x39];
const WORDS = [
  ['true', true],
  ['false', false],
  ['null', null],
] as const;

/**
 * Parses JSON that all parsers understand in the same way (RFC 7493): UTF-8, no duplicate members, no lone surrogates,
 * no integer that a double cannot hold, at most {@link JSON_DEPTH_MAX} levels. Objects have no prototype, so
 * `__proto__` is a name like any other.
 *
 * @param rawMembers names of members whose values are returned as {@link RawJson}.
 * @throws HoldfastError HF_BAD_REQUEST, with the position but without the text; HF_BATCH_TOO_LARGE beyond
 * {@link BODY_VALUES_MAX}, because schemas validate every element of an array before they check its length.
 */
export function parseStrictJson(bytes: Uint8Array, rawMembers = NO_MEMBERS): StrictJson {
  const steps = strictJsonSteps(bytes, rawMembers);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

/**
 * {@link parseStrictJson} in steps, so that a large document does not delay other requests. A step can end before
 * any member or element.
 */
export function* strictJsonSteps(bytes: Uint8Array, rawMembers = NO_MEMBERS): Steps<StrictJson> {
  const text = decodeUtf8(bytes);
  if (text === undefined) throw new HoldfastError('HF_BAD_REQUEST', { detail: 'the body is not UTF-8' });
  return yield* new Parser(text, rawMembers).document();
}

class Parser {
  readonly #text: string;
  readonly #rawMembers: ReadonlySet<string>;
  #at = 0;
  #depth = 0;
  #values = 0;
  #stepEndsAt = STEP_CHARS;

  constructor(text: string, rawMembers: ReadonlySet<string>) {
    this.#text = text;
    this.#rawMembers = rawMembers;
  }

  *document(): Steps<StrictJson> {
    this.#skip();
    const value = this.#isAtContainer() ? yield* this.#container() : this.#scalar();
    this.#skip();
    if (this.#at < this.#text.length) this.#fail('text behind the end of the document');
    return value;
  }

  #isAtContainer(): boolean {
    return this.#next() === OPEN_BRACE || this.#next() === OPEN_BRACKET;
  }

  /** Whether the current step is over. The next one begins. */
  #endsStep(): boolean {
    if (this.#at <= this.#stepEndsAt) return false;
    this.#stepEndsAt = this.#at + STEP_CHARS;
    return true;
  }

  *#container(): Steps<StrictJson> {
    const object =
      this.#next() === OPEN_BRACE ? (Object.create(null) as Record<string, StrictJson>) : undefined;
    const items: StrictJson[] = [];
    const end = object === undefined ? CLOSE_BRACKET : CLOSE_BRACE;
    this.#open();
    if (!this.#took(end)) {
      do {
        if (this.#endsStep()) yield;
        if (++this.#values > BODY_VALUES_MAX) {
          const detail = `the body has more than ${BODY_VALUES_MAX} JSON values`;
          throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
        }
        this.#skip();
        const name = object === undefined ? '' : this.#name(object);
        let value: StrictJson;
        if (object !== undefined && this.#rawMembers.has(name)) value = yield* this.#rawValue();
        else value = this.#isAtContainer() ? yield* this.#container() : this.#scalar();
        if (object === undefined) items.push(value);
        else object[name] = value;
      } while (this.#more(end));
    }
    this.#depth--;
    return object ?? items;
  }

  #scalar(): StrictJson {
    if (this.#next() === QUOTE) return this.#string();
    const word = this.#word();
    return word === undefined ? this.#number() : word;
  }

  /** Parses a name that is not yet in `object`, up to its value. */
  #name(object: Readonly<Record<string, unknown>>): string {
    const at = this.#at;
    if (this.#next() !== QUOTE) this.#fail('the name of a member was expected');
    const name = this.#string();
    if (Object.hasOwn(object, name)) this.#fail('duplicate member', at);
    this.#skip();
    if (!this.#took(COLON)) this.#fail('":" was expected');
    this.#skip();
    return name;
  }

  /** Checks the syntax of a value without creating it. */
  *#rawValue(): Steps<RawJson> {
    const start = this.#at;
    // A value may be as deep here as in a request of its own.
    const depth = this.#depth;
    this.#depth = depth === 1 ? -LIST_LEVELS : 0;
    /** The containers around the position: the names of an object so far, or undefined for an array. */
    const open: (Set<string> | undefined)[] = [];
    do {
      if (this.#endsStep()) yield;
      if (open.length > 0) this.#beginItem(open.at(-1));
      if (this.#isAtContainer()) {
        const isObject = this.#next() === OPEN_BRACE;
        this.#open();
        if (!this.#took(isObject ? CLOSE_BRACE : CLOSE_BRACKET)) {
          open.push(isObject ? new Set() : undefined);
          continue;
        }
        this.#depth--;
      } else {
        this.#checkScalar();
      }
      while (open.length > 0 && !this.#more(open.at(-1) === undefined ? CLOSE_BRACKET : CLOSE_BRACE)) {
        open.pop();
        this.#depth--;
      }
    } while (open.length > 0);
    this.#depth = depth;
    return new RawJson(this.#text.slice(start, this.#at));
  }

  /** Goes on to the next value of a container. @param names of the earlier members; undefined in an array */
  #beginItem(names: Set<string> | undefined): void {
    this.#skip();
    if (names === undefined) return;
    const at = this.#at;
    if (this.#next() !== QUOTE) this.#fail('the name of a member was expected');
    const name = this.#unquoted();
    if (names.has(name)) this.#fail('duplicate member', at);
    names.add(name);
    this.#skip();
    if (!this.#took(COLON)) this.#fail('":" was expected');
    this.#skip();
  }

  #checkScalar(): void {
    if (this.#next() === QUOTE) this.#unquoted();
    else if (!this.#tookDigits() && this.#word() === undefined && this.#match(NUMBER) === undefined)
      this.#fail('a value was expected');
  }

  #string(): string {
    const at = this.#at;
    const value = this.#unquoted();
    if (!value.isWellFormed()) this.#fail('a string with a lone surrogate', at);
    return value;
  }

  #unquoted(): string {
    const at = this.#at;
    const end = this.#behindQuote(at + 1);
    if (end - at <= PLAIN_LENGTH_MAX && this.#isPlain(at + 1, end - 1)) {
      this.#at = end;
      return this.#text.slice(at + 1, end - 1);
    }
    const text = this.#text.slice(at, end);
    try {
      const value = JSON.parse(text) as string;
      this.#at = at + text.length;
      // Without escapes, a view of the document has the same content. The garbage collection does not copy it, as it does with
      // thousands of long strings that live for some milliseconds.
      return value.length === text.length - 2 ? text.slice(1, -1) : value;
    } catch {
      return this.#failInString(at + 1);
    }
  }

  /** Whether the string has neither escapes nor invalid characters. */
  #isPlain(from: number, to: number): boolean {
    const text = this.#text;
    for (let i = from; i < to; i++) {
      const unit = text.charCodeAt(i);
      if (unit < SPACE || unit === BACKSLASH) return false;
    }
    return true;
  }

  /** The position after the next quote without a backslash. */
  #behindQuote(from: number): number {
    const text = this.#text;
    for (let quote = text.indexOf('"', from); quote >= 0; quote = text.indexOf('"', quote + 1)) {
      let before = quote - 1;
      while (before >= from && text.charCodeAt(before) === BACKSLASH) before--;
      if ((quote - before) % 2 === 1) return quote + 1;
    }
    return this.#failInString(from);
  }

  /** Finds the error in a string whose content begins at `at`. */
  #failInString(at: number): never {
    const text = this.#text;
    for (let i = at; ;) {
      const unit = text.charCodeAt(i);
      if (unit === BACKSLASH) {
        ESCAPE.lastIndex = i;
        const escape = ESCAPE.exec(text);
        if (escape === null) return this.#fail('invalid escape', i);
        i += escape[0].length;
      } else if (unit >= SPACE) {
        i++;
      } else {
        // A control character, or the end of the text.
        return this.#fail('invalid character in a string', i);
      }
    }
  }

  /** Anything that is not a valid value ends here with an error. */
  #number(): number {
    const at = this.#at;
    const written = this.#match(NUMBER);
    if (written === undefined) return this.#fail('a value was expected');
    const value = Number(written);
    const isRounded = /^-?\d+$/.test(written)
      ? !Number.isSafeInteger(value)
      : Number.isSafeInteger(value) && hasFraction(written);
    if (!Number.isFinite(value) || isRounded) {
      this.#fail('a number that cannot be kept exactly', at);
    }
    return value;
  }

  /**
   * Reads an integer without sign, point and exponent, faster than a pattern. True if it was one, the most frequent
   * case.
   */
  #tookDigits(): boolean {
    const text = this.#text;
    let at = this.#at;
    let unit = text.charCodeAt(at);
    if (unit <= ZERO || unit > NINE) return false;
    while (unit >= ZERO && unit <= NINE) unit = text.charCodeAt(++at);
    if (unit !== COMMA && unit !== CLOSE_BRACKET && unit !== CLOSE_BRACE) return false;
    this.#at = at;
    return true;
  }

  #word(): true | false | null | undefined {
    for (const [word, value] of WORDS) {
      if (!this.#text.startsWith(word, this.#at)) continue;
      this.#at += word.length;
      return value;
    }
    return undefined;
  }

  #next(): number {
    return this.#text.charCodeAt(this.#at);
  }

  /** Enters an object or array. */
  #open(): void {
    this.#depth++;
    if (this.#depth > JSON_DEPTH_MAX) this.#fail(`nested deeper than ${JSON_DEPTH_MAX} levels`);
    this.#at++;
    this.#skip();
  }

  /** After a member or an element: true when another one follows, false after the end. */
  #more(end: number): boolean {
    this.#skip();
    if (this.#took(COMMA)) return true;
    if (!this.#took(end)) this.#fail(`"," or "${String.fromCharCode(end)}" was expected`);
    return false;
  }

  #took(unit: number): boolean {
    if (this.#next() !== unit) return false;
    this.#at++;
    return true;
  }

  #skip(): void {
    for (let unit = this.#next(); unit <= SPACE; unit = this.#next()) {
      if (unit !== SPACE && unit !== LINE_FEED && unit !== TAB && unit !== CARRIAGE_RETURN) return;
      this.#at++;
    }
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }

  #fail(what: string, at = this.#at): never {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: `invalid JSON at character ${at}: ${what}` });
  }
}

/** Whether a JSON number is not an integer, however close to one it is. */
function hasFraction(written: string): boolean {
  const [, whole = '', fraction = '', exponent = '0'] =
    /^-?(\d+)(?:\.(\d+))?(?:[eE](.+))?$/.exec(written) ?? [];
  return /[1-9]/.test((whole + fraction).slice(Math.max(0, whole.length + Number(exponent))));
}
