import { QueryError } from './query-error.ts';
import { cacheByText } from './recent-texts.ts';
import { TokenStream } from './token-stream.ts';

const WORDS_BEFORE = ['FROM', 'JOIN', 'INTO', 'UPDATE'];

/**
 * The names that stand where a keyspace can, in the order of the text. They include all keyspaces of the statement, and a change names
 * its own first. A client uses this instead of the parser, which may be older than that of its gateway.
 *
 * @returns undefined for a text that cannot be split into tokens
 */
export const listKeyspaceNames: (text: string) => readonly string[] | undefined = cacheByText((text) => {
  try {
    return [...findNames(new TokenStream(text)).keys()];
  } catch (error) {
    if (error instanceof QueryError) return undefined;
    throw error;
  }
});

/** Where a valid statement first names one of its keyspaces. */
export function locateKeyspace(text: string, name: string): number | undefined {
  return findNames(new TokenStream(text)).get(name);
}

/** The position of each name. */
function findNames(tokens: TokenStream): ReadonlyMap<string, number> {
  const names = new Map<string, number>();
  for (let hasFrom = false; tokens.peek().kind !== 'end'; tokens.take()) {
    hasFrom ||= tokens.isWord('FROM');
    const { kind, text, at } = tokens.peek(1);
    // A comma is also a join.
    const isPlace = WORDS_BEFORE.some((word) => tokens.isWord(word)) || (hasFrom && tokens.isSymbol(','));
    if (isPlace && (kind === 'word' || kind === 'name') && !names.has(text)) names.set(text, at);
  }
  return names;
}
