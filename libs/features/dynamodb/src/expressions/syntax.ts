import { LruMap } from '@holdfast/io';
import { invalid } from '../errors.ts';
import { EXPRESSION_BYTES_MAX, EXPRESSION_DEPTH_MAX } from '../limits.ts';
import { parse, SyntaxError as ParserError } from './generated/parser.ts';

/** Names, placeholders of names such as `#n`, and positions in lists. */
export interface PathSyntax {
  readonly kind: 'path';
  readonly steps: readonly (string | number)[];
}

/** A function, or `+` or `-`. */
export interface CallSyntax {
  readonly kind: 'call';
  readonly name: string;
  readonly operands: readonly OperandSyntax[];
}

/** An operand as it was written. A `value` is the name of a placeholder, such as `:v`. */
export type OperandSyntax = PathSyntax | CallSyntax | { readonly kind: 'value'; readonly name: string };

/** A condition as it was written. Parentheses are kept as a `group`, because redundant ones are an error. */
export type ConditionSyntax =
  | CallSyntax
  | { readonly kind: 'test'; readonly name: string; readonly operands: readonly OperandSyntax[] }
  | { readonly kind: 'and' | 'or'; readonly operands: readonly ConditionSyntax[] }
  | { readonly kind: 'not' | 'group'; readonly operand: ConditionSyntax };

/** One section of an update expression. The actions of `REMOVE` have no operand. */
export interface ClauseSyntax {
  readonly name: 'SET' | 'REMOVE' | 'ADD' | 'DELETE';
  readonly actions: readonly { readonly path: PathSyntax; readonly operand?: OperandSyntax }[];
}

interface Syntax {
  readonly Condition: ConditionSyntax;
  readonly Update: readonly ClauseSyntax[];
  readonly Projection: readonly PathSyntax[];
}

/** Applications send few distinct expressions. */
const CACHED_EXPRESSIONS = 500;
const cache = new LruMap<string, unknown>(CACHED_EXPRESSIONS);
const TOKEN = /[#:]?\w+|<[>=]|>=|\S/gu;

/**
 * Parses an expression of at most `EXPRESSION_BYTES_MAX` bytes. The result is shared, and must not be changed.
 *
 * @param parameter its name in the request, for errors
 * @throws DynamoDbError
 */
export function parseExpression<Rule extends keyof Syntax>(
  startRule: Rule,
  text: string,
  parameter: string,
): Syntax[Rule] {
  const entry = `${startRule} ${text}`;
  const cached = cache.get(entry);
  if (cached !== undefined) return cached as Syntax[Rule];
  const problem = findSizeProblem(text);
  if (problem !== undefined) throw invalid(`Invalid ${parameter}: ${problem}`);
  try {
    const syntax = parse(text, { startRule }) as Syntax[Rule];
    cache.set(entry, syntax);
    return syntax;
  } catch (error) {
    if (!(error instanceof ParserError)) throw error;
    const { location } = error as unknown as { location: { start: { offset: number } } };
    throw invalid(`Invalid ${parameter}: ${describeSyntaxError(text, location.start.offset)}`);
  }
}

function findSizeProblem(text: string): string | undefined {
  if (text.trim() === '') return 'The expression can not be empty;';
  const bytes = Buffer.byteLength(text);
  if (bytes > EXPRESSION_BYTES_MAX)
    return `Expression size has exceeded the maximum allowed size; expression size: ${bytes}`;
  let depth = 0;
  for (const char of text) {
    if (char === ')') depth--;
    if (char === '(' && ++depth > EXPRESSION_DEPTH_MAX)
      return 'The expression has too many nested parentheses;';
  }
  return undefined;
}

/** Names the token at the offset, and quotes it with its neighbours. */
function describeSyntaxError(text: string, offset: number): string {
  const tokens = [...text.matchAll(TOKEN)].map(({ index, 0: token }) => ({ token, start: index }));
  const found = tokens.findIndex(({ start, token }) => start + token.length > offset);
  const at = found < 0 ? tokens.length : found;
  const last = tokens[Math.min(at + 1, tokens.length - 1)];
  const near = text.slice(tokens[Math.max(0, at - 1)].start, last.start + last.token.length);
  return `Syntax error; token: "${tokens.at(at)?.token ?? '<EOF>'}", near: "${near}"`;
}
