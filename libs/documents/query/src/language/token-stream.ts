import { OTHER_WORDS } from './dialects.ts';
import { QueryError } from './query-error.ts';
import { cacheByText } from './recent-texts.ts';
import { type Token, tokenize } from './token.ts';

/** Longest statement, in characters. */
export const QUERY_CHARS_MAX = 16_384;
/** Steps to parse one character of a statement. */
export const TEXT_STEPS = 64;
/** Greatest nesting of parentheses, NOT and minus signs. */
const DEPTH_MAX = 64;

const recentTokens = cacheByText(tokenize);

/** The tokens of a statement. Keywords are case-insensitive. */
export class TokenStream {
  readonly text: string;
  readonly #tokens: readonly Token[];
  #next = 0;
  #depth = 0;

  /** @throws QueryError */
  constructor(text: string) {
    if (text.length > QUERY_CHARS_MAX) {
      const reason = `a statement has ${text.length} characters, the limit is ${QUERY_CHARS_MAX}`;
      throw new QueryError('', 0, reason);
    }
    this.text = text;
    this.#tokens = recentTokens(text);
  }

  /** The number of the next token. A parser can set it to read a later clause first. */
  get position(): number {
    return this.#next;
  }

  set position(next: number) {
    this.#next = next;
  }

  /** The tokens from a position up to the next one. */
  since(position: number): readonly Token[] {
    return this.#tokens.slice(position, this.#next);
  }

  peek(ahead = 0): Token {
    return this.#tokens[Math.min(this.#next + ahead, this.#tokens.length - 1)];
  }

  take(): Token {
    const token = this.peek();
    if (token.kind !== 'end') this.#next++;
    return token;
  }

  isWord(word: string, ahead = 0): boolean {
    const { kind, text } = this.peek(ahead);
    return kind === 'word' && text.toUpperCase() === word;
  }

  isSymbol(symbol: string, ahead = 0): boolean {
    const { kind, text } = this.peek(ahead);
    return kind === 'symbol' && text === symbol;
  }

  /** Consumes the words if they are the next tokens. */
  tookWords(...words: readonly string[]): boolean {
    if (!words.every((word, i) => this.isWord(word, i))) return false;
    this.#next += words.length;
    return true;
  }

  tookSymbol(symbol: string): boolean {
    if (!this.isSymbol(symbol)) return false;
    this.#next++;
    return true;
  }

  expectWord(word: string): void {
    if (!this.tookWords(word)) this.unexpected(word);
  }

  expectSymbol(symbol: string): void {
    if (!this.tookSymbol(symbol)) this.unexpected(`"${symbol}"`);
  }

  /** @param expected the valid syntax at this position */
  unexpected(expected: string): never {
    const { kind, text, at } = this.peek();
    const found = kind === 'end' ? 'the end' : kind === 'string' ? 'a string' : JSON.stringify(text);
    const hint = kind === 'word' || kind === 'symbol' ? OTHER_WORDS.get(text.toUpperCase()) : undefined;
    const reason = `expected ${expected}, found ${found}${hint === undefined ? '' : `: ${hint}`}`;
    throw new QueryError(this.text, at, reason);
  }

  fail(at: number, reason: string): never {
    throw new QueryError(this.text, at, reason);
  }

  /** A comma-separated list. */
  list<T>(item: () => T): readonly T[] {
    const items = [item()];
    while (this.tookSymbol(',')) items.push(item());
    return items;
  }

  /** A comma-separated list that may be empty, and the symbol that closes it. */
  listUntil<T>(close: string, item: () => T): readonly T[] {
    const items = this.isSymbol(close) ? [] : this.nested(() => this.list(item));
    this.expectSymbol(close);
    return items;
  }

  /** A word or a quoted name. @param isKeyword words that need quotes at this position */
  name(expected: string, isKeyword = (_word: string): boolean => false): string {
    const { kind, text } = this.peek();
    if (kind !== 'name' && (kind !== 'word' || isKeyword(text))) this.unexpected(expected);
    this.#next++;
    return text;
  }

  nested<T>(parse: () => T): T {
    if (++this.#depth > DEPTH_MAX) this.fail(this.peek().at, `nested deeper than ${DEPTH_MAX} levels`);
    const result = parse();
    this.#depth--;
    return result;
  }
}
