import { QueryError } from './query-error.ts';

type TokenKind = 'word' | 'name' | 'string' | 'number' | 'parameter' | 'symbol' | 'end';

export interface Token {
  readonly kind: TokenKind;
  /** A word or symbol as written, the content of a name or string, or the number of a parameter. */
  readonly text: string;
  /** Position in the statement. */
  readonly at: number;
}

const SPACE = /(?:\s+|--[^\r\n]*|\/\*[\s\S]*?\*\/)*/y;
const PATTERNS: readonly (readonly [TokenKind, RegExp])[] = [
  ['word', /[\p{L}_][\p{L}\p{N}_]*/uy],
  ['number', /(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\p{L}\p{N}_])/uy],
  ['string', /'(?:[^']|'')*'/y],
  ['name', /"(?:[^"]|"")+"/y],
  ['parameter', /\$[1-9]\d*/y],
  ['symbol', /::|<>|!=|<=|>=|\|\||[-+*/%=<>(),.[\]{}:;]/y],
];

/** Probable intentions behind characters that begin no token. */
const HINTS: readonly (readonly [characters: string, hint: string])[] = [
  ["'", 'a string has no closing quote; a quote inside of one is written twice'],
  ['"', 'a name has no closing quote, or no letter'],
  ['$?@', 'parameters are $1, $2 and so on'],
  ['0123456789', 'a number is written as in JSON: 42, 0.5, 1e3'],
  ['‘’“”´`', 'strings have straight single quotes, names double ones'],
  ['&!', 'conditions are joined by AND, OR and NOT'],
];

/** @throws QueryError at the first character that begins no token */
export function tokenize(text: string): readonly Token[] {
  const tokens: Token[] = [];
  let at = 0;
  for (;;) {
    SPACE.lastIndex = at;
    SPACE.exec(text);
    at = SPACE.lastIndex;
    if (text.startsWith('/*', at)) throw new QueryError(text, at, 'a comment has no end');
    if (at === text.length) {
      tokens.push({ kind: 'end', text: '', at });
      return tokens;
    }
    const token = tokenAt(text, at);
    tokens.push(token.token);
    at = token.end;
  }
}

function tokenAt(text: string, at: number): { readonly token: Token; readonly end: number } {
  for (const [kind, pattern] of PATTERNS) {
    pattern.lastIndex = at;
    const found = pattern.exec(text)?.[0];
    if (found !== undefined)
      return { token: { kind, text: describeToken(kind, found), at }, end: pattern.lastIndex };
  }
  const character = String.fromCodePoint(text.codePointAt(at) ?? 0);
  const hint = HINTS.find(([characters]) => characters.includes(character))?.[1];
  throw new QueryError(text, at, hint ?? `${JSON.stringify(character)} is unexpected`);
}

function describeToken(kind: TokenKind, written: string): string {
  switch (kind) {
    case 'string':
      return written.slice(1, -1).replaceAll("''", "'");
    case 'name':
      return written.slice(1, -1).replaceAll('""', '"');
    case 'parameter':
      return written.slice(1);
    default:
      return written;
  }
}
