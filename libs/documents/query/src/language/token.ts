import { QueryError } from './query-error.ts';

type TokenKind = 'word' | 'name' | 'string' | 'number' | 'parameter' | 'symbol' | 'end';

export interface Token {
  readonly kind: TokenKind;
  /** A word or symbol as written, the content of a name or string, or the number of a parameter. */
  readonly text: string;
  /** Position in the statement. */
  readonly at: number;
}

/** A token, a comment, or `invalid` text. That reaches to the end if a comment, a string or a name is not closed. */
export interface Lexeme {
  readonly kind: TokenKind | 'comment' | 'invalid';
  readonly at: number;
  readonly end: number;
}

const SPACE = /\s*/y;
const PATTERNS: readonly (readonly [Lexeme['kind'], RegExp])[] = [
  ['word', /[\p{L}_][\p{L}\p{N}_]*/uy],
  ['number', /(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\p{L}\p{N}_])/uy],
  ['string', /'[^']*(?:''[^']*)*'/y],
  ['name', /"(?!"(?!"))[^"]*(?:""[^"]*)*"/y],
  ['parameter', /\$[1-9]\d*/y],
  ['comment', /--[^\r\n]*|\/\*[^]*?\*\//y],
  ['invalid', /\/\*[^]*/y],
  ['symbol', /::|<>|!=|<=|>=|\|\||[-+*/%=<>(),.[\]{}:;]/y],
  ['invalid', /""|['"][^]*|\p{N}+|[^]/uy],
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
  for (let from = 0; tokens.at(-1)?.kind !== 'end';) {
    const { kind, at, end } = readLexeme(text, from);
    if (kind === 'invalid') throw refuse(text, at, tokens);
    if (kind !== 'comment') tokens.push({ kind, text: describeToken(kind, text.slice(at, end)), at });
    from = end;
  }
  return tokens;
}

/** What follows the white space at an index. */
export function readLexeme(text: string, from: number): Lexeme {
  SPACE.lastIndex = from;
  SPACE.test(text);
  const at = SPACE.lastIndex;
  for (const [kind, pattern] of PATTERNS) {
    pattern.lastIndex = at;
    if (pattern.test(text)) return { kind, at, end: pattern.lastIndex };
  }
  return { kind: 'end', at, end: at };
}

/** @param before the tokens before the invalid text */
function refuse(text: string, at: number, before: readonly Token[]): QueryError {
  if (text.startsWith('/*', at)) return new QueryError(text, at, 'a comment has no end');
  // After a stray quote, the others pair up wrongly. Such a pair touches a word, or it spans lines and a quote is left over.
  const isMispaired = (token: Token): boolean =>
    (token.kind === 'string' || token.kind === 'name') &&
    (/[\p{L}\p{N}_]/u.test(text[readLexeme(text, token.at).end]) ||
      (token.text.includes('\n') && text[token.at] === text[at]));
  const blamed = (text.startsWith('""', at) ? undefined : before.find(isMispaired)?.at) ?? at;
  const character = String.fromCodePoint(text.codePointAt(blamed) ?? 0);
  const hint = HINTS.find(([characters]) => characters.includes(character))?.[1];
  return new QueryError(text, blamed, hint ?? `${JSON.stringify(character)} is unexpected`);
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
