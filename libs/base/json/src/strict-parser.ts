import { Char, isDigit, JSON_DEPTH_MAX, skipCharacters, skipSpace, skipValue } from './scanner.ts';
import { skipDistinct } from './plain-json.ts';
import { SourceText } from './source-text.ts';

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

type Container = StrictJson[] | Record<string, StrictJson>;
type Steps<T> = Generator<undefined, T, undefined>;

/** A raw member of the document itself can be a list of values, such as the parameters of a statement. */
const LIST_LEVELS = 1;
/** Length of a step, in bytes. */
const STEP_BYTES = 32 * 1024;
const ARRAY_INDEX_MAX = 2 ** 32 - 2;
/** The prototype of objects. V8 keeps the members of an object without any prototype in a hash table, which is slower. */
const NO_MEMBERS = Object.freeze(Object.create(null) as object);

/**
 * Parses JSON that all parsers understand in the same way (RFC 7493): UTF-8, no duplicate members, no lone surrogates,
 * no integer that a double cannot hold, at most {@link JSON_DEPTH_MAX} levels. Objects inherit nothing, so
 * `__proto__` is a name like any other.
 */
export class StrictParser {
  readonly #bytes: Uint8Array;
  readonly #text: SourceText;
  readonly #rawMembers: ReadonlySet<string>;
  readonly #valuesMax: number;
  #at = 0;
  #depth = 0;
  #values = 0;
  #stepEndsAt = STEP_BYTES;

  /**
   * @param rawMembers names of members whose values are returned as {@link RawJson}
   * @param valuesMax limits the members and elements outside of raw members
   * @throws SyntaxError when the bytes are not UTF-8.
   */
  constructor(bytes: Uint8Array, rawMembers: ReadonlySet<string>, valuesMax: number) {
    this.#bytes = bytes;
    this.#text = new SourceText(bytes);
    this.#rawMembers = rawMembers;
    this.#valuesMax = valuesMax;
  }

  /**
   * Parses the document in steps, each of which can end before any member or element, or within a long string.
   *
   * @throws SyntaxError with the position but without the text; RangeError beyond `valuesMax`.
   */
  *document(): Steps<StrictJson> {
    this.#skip();
    const value = yield* this.#value();
    this.#skip();
    if (this.#at < this.#bytes.length) this.#fail('text behind the end of the document');
    return value;
  }

  /** Checks the document as the value of a raw member, all at once. @throws SyntaxError */
  checkAsRawValue(): void {
    Array.from(this.#rawValue());
  }

  *#value(): Steps<StrictJson> {
    if (this.#isAtContainer()) return yield* this.#container();
    const at = this.#at;
    const value = this.#scalar();
    return value === undefined ? this.#wellFormed(yield* this.#longString(), at) : value;
  }

  #isAtContainer(): boolean {
    return this.#next() === Char.openObject || this.#next() === Char.openArray;
  }

  /** Whether the current step is over. The next one begins. */
  #endsStep(): boolean {
    if (this.#at <= this.#stepEndsAt) return false;
    this.#stepEndsAt = this.#at + STEP_BYTES;
    return true;
  }

  /** One generator reads all levels, because one for each small object would cost more than parsing it. */
  *#container(): Steps<StrictJson> {
    const outer: Container[] = [];
    let container = this.#openContainer();
    const root = container;
    for (let hasNext = !this.#took(endOf(container)); ;) {
      while (!hasNext) {
        this.#depth--;
        const parent = outer.pop();
        if (parent === undefined) return root;
        container = parent;
        hasNext = this.#more(endOf(container));
      }
      if (this.#endsStep()) yield;
      if (++this.#values > this.#valuesMax) throw new RangeError('the document has too many values');
      this.#skip();
      let name: string | undefined;
      if (!Array.isArray(container)) {
        const at = this.#at;
        name = this.#wellFormed(this.#name() ?? (yield* this.#longString()), at);
        this.#endName(Object.hasOwn(container, name), at);
        if (isDigit(name.charCodeAt(0))) useHashTable(container);
      }
      let value =
        name !== undefined && this.#rawMembers.has(name)
          ? (this.#shortRawValue() ?? (yield* this.#rawValue()))
          : this.#scalar();
      const inner = value === undefined && this.#isAtContainer() ? this.#openContainer() : undefined;
      if (value === undefined) value = inner ?? (yield* this.#value());
      if (Array.isArray(container)) container.push(value);
      else container[name ?? ''] = value;
      if (inner === undefined) hasNext = this.#more(endOf(container));
      else {
        outer.push(container);
        container = inner;
        hasNext = !this.#took(endOf(container));
      }
    }
  }

  #openContainer(): Container {
    const isObject = this.#next() === Char.openObject;
    this.#open();
    return isObject ? (Object.create(NO_MEMBERS) as Record<string, StrictJson>) : [];
  }

  /** Undefined at a value that may take more than one step: a container, or a long string with escape sequences. */
  #scalar(): StrictJson | undefined {
    if (this.#isAtContainer()) return undefined;
    const first = this.#next();
    const start = this.#at;
    if (!this.#skipScalar()) return undefined;
    if (first === Char.quote) return this.#wellFormed(this.#text.string(start, this.#at), start);
    if (first === Char.lowerN) return null;
    if (first === Char.lowerT || first === Char.lowerF) return first === Char.lowerT;
    const written = this.#text.slice(start, this.#at);
    const value = Number(written);
    const isRounded = /^-?\d+$/.test(written)
      ? !Number.isSafeInteger(value)
      : Number.isSafeInteger(value) && hasFraction(written);
    if (!Number.isFinite(value) || isRounded) this.#fail('a number that cannot be kept exactly', start);
    return value;
  }

  /** Undefined at a name for {@link #longString}. */
  #name(): string | undefined {
    const start = this.#at;
    if (this.#next() !== Char.quote) this.#fail('the name of a member was expected');
    return this.#skipScalar() ? this.#text.name(start, this.#at) : undefined;
  }

  /** Goes from the end of the name that began at `at` to its value. */
  #endName(isRepeated: boolean, at: number): void {
    if (isRepeated) this.#fail('duplicate member', at);
    this.#skip();
    if (!this.#took(Char.colon)) this.#fail('":" was expected');
    this.#skip();
  }

  /** Undefined, without a move, for a value that needs {@link #rawValue}: a long one, an unusual one, or an invalid one. */
  #shortRawValue(): RawJson | undefined {
    const start = this.#at;
    const endMax = Math.min(this.#bytes.length, start + STEP_BYTES);
    const end = skipDistinct(this.#bytes, start, endMax, 0);
    // A number can continue after the limit.
    if (end < 0 || end >= endMax) return undefined;
    this.#at = end;
    return new RawJson(this.#text.slice(start, end));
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
      this.#skip();
      const names = open.at(-1);
      if (names !== undefined) {
        const at = this.#at;
        const name = this.#name() ?? (yield* this.#longString());
        this.#endName(names.has(name), at);
        names.add(name);
      }
      if (this.#isAtContainer()) {
        const isObject = this.#next() === Char.openObject;
        this.#open();
        if (!this.#took(isObject ? Char.closeObject : Char.closeArray)) {
          open.push(isObject ? new Set() : undefined);
          continue;
        }
        this.#depth--;
      } else if (!this.#skipScalar()) {
        yield* this.#longString();
      }
      while (open.length > 0 && !this.#more(open.at(-1) === undefined ? Char.closeArray : Char.closeObject)) {
        open.pop();
        this.#depth--;
      }
    } while (open.length > 0);
    this.#depth = depth;
    return new RawJson(this.#text.slice(start, this.#at));
  }

  /** Skips a value that is not an object or array. @returns false, and stays, at a string for {@link #longString} */
  #skipScalar(): boolean {
    const isString = this.#next() === Char.quote;
    const end = isString
      ? this.#text.skipString(this.#at, STEP_BYTES)
      : skipValue(this.#bytes, this.#at, this.#bytes.length, 0);
    if (end < 0 && !isString) this.#fail('a value was expected');
    if (end >= 0) this.#at = end;
    return end >= 0;
  }

  /** Decodes a string in steps, or finds the reason why it is invalid. */
  *#longString(): Steps<string> {
    const { length } = this.#bytes;
    let value = '';
    for (this.#at++; !this.#took(Char.quote);) {
      const end = skipCharacters(this.#bytes, this.#at, Math.min(length, this.#at + STEP_BYTES));
      if (end < 0 || end >= length)
        this.#fail('invalid character or escape in a string', end < 0 ? ~end : end);
      value += this.#text.characters(this.#at, end);
      this.#at = end;
      yield;
    }
    return value;
  }

  #wellFormed(value: string, at: number): string {
    if (!value.isWellFormed()) this.#fail('a string with a lone surrogate', at);
    return value;
  }

  #next(): number {
    return this.#bytes[this.#at];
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
    if (this.#took(Char.comma)) return true;
    if (!this.#took(end)) this.#fail(`"," or "${String.fromCharCode(end)}" was expected`);
    return false;
  }

  #took(byte: number): boolean {
    if (this.#next() !== byte) return false;
    this.#at++;
    return true;
  }

  #skip(): void {
    this.#at = skipSpace(this.#bytes, this.#at, this.#bytes.length);
  }

  #fail(what: string, at = this.#at): never {
    const position = this.#text.charIndex(Math.min(at, this.#bytes.length));
    throw new SyntaxError(`invalid JSON at character ${position}: ${what}`);
  }
}

function endOf(container: Container): number {
  return Array.isArray(container) ? Char.closeArray : Char.closeObject;
}

/**
 * V8 keeps members whose names are small integers in an array, so that `{"1023":0}` takes 12 KB. An object that has once
 * had the greatest index keeps them in a hash table instead.
 */
function useHashTable(object: Record<string, StrictJson>): void {
  if (ARRAY_INDEX_MAX in object) return;
  object[ARRAY_INDEX_MAX] = null;
  Reflect.deleteProperty(object, ARRAY_INDEX_MAX);
}

/** Whether a JSON number is not an integer, however close to one it is. */
function hasFraction(written: string): boolean {
  const [, whole = '', fraction = '', exponent = '0'] =
    /^-?(\d+)(?:\.(\d+))?(?:[eE](.+))?$/.exec(written) ?? [];
  return /[1-9]/.test((whole + fraction).slice(Math.max(0, whole.length + Number(exponent))));
}
