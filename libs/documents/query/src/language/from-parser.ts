import type { JoinedKeyspace, JoinedTable, JoinedUnnest, Syntax } from './ast.ts';
import { isBareName, OTHER_WORDS } from './dialects.ts';
import type { ExpressionParser } from './expression-parser.ts';
import type { TokenStream } from './token-stream.ts';

/** Most keyspaces in one FROM. */
const JOINED_KEYSPACES_MAX = 8;

const AFTER_ALIAS: ReadonlySet<string> = new Set(
  'WHERE GROUP HAVING ORDER LIMIT OFFSET SET REMOVE JOIN INNER LEFT CROSS ON'.split(' '),
);

/** Parses the keyspaces of a statement, and declares their names in its scope. */
export class FromParser {
  readonly #tokens: TokenStream;
  readonly #expressions: ExpressionParser;

  constructor(tokens: TokenStream, expressions: ExpressionParser) {
    this.#tokens = tokens;
    this.#expressions = expressions;
  }

  /** What follows FROM in a SELECT. The first table is a keyspace. */
  tables(): readonly JoinedTable<Syntax>[] {
    const tokens = this.#tokens;
    const tables: JoinedTable<Syntax>[] = [this.keyspace()];
    for (let keyspaces = 1; ;) {
      const { at } = tokens.peek();
      const kind = this.#tookJoin();
      if (kind === undefined) return tables;
      if (tokens.isWord('UNNEST') && tokens.isSymbol('(', 1)) {
        if (kind !== 'cross') tokens.fail(at, 'UNNEST follows a comma or CROSS JOIN');
        if (tables.length > keyspaces)
          tokens.fail(at, 'FROM has one UNNEST, which can take items[*].tags[*]');
        tables.push(this.#unnest());
        continue;
      }
      if (++keyspaces > JOINED_KEYSPACES_MAX)
        tokens.fail(at, `FROM has at most ${JOINED_KEYSPACES_MAX} keyspaces`);
      const keyspace = this.keyspace(tables.length);
      if (kind !== 'cross') tokens.expectWord('ON');
      const on = kind === 'cross' ? undefined : this.#expressions.expression();
      tables.push({ ...keyspace, isOptional: kind === 'left', on });
    }
  }

  /** The name of a keyspace, and its alias. @param table its position in FROM */
  keyspace(table = 0): JoinedKeyspace<Syntax> {
    const tokens = this.#tokens;
    const { at } = tokens.peek();
    const quotes = 'double quotes, unless it is one word';
    const keyspace = tokens.name(`the name of a keyspace, in ${quotes}`);
    if (tokens.isSymbol('-') || tokens.isSymbol('.')) {
      const { at: signAt, text } = tokens.peek();
      tokens.fail(signAt, `the name of a keyspace stands in ${quotes}: "${keyspace}${text}…"`);
    }
    const { scope } = this.#expressions;
    const alias = this.#tookAlias() ? scope.newName('a name for the keyspace') : undefined;
    const name = alias ?? keyspace;
    if (table === 0) scope.setKeyspace(keyspace, alias);
    else scope.join(keyspace, name, table, at);
    return { kind: 'keyspace', at, name, keyspace, isOptional: false, on: undefined };
  }

  #tookJoin(): 'cross' | 'inner' | 'left' | undefined {
    const tokens = this.#tokens;
    if (tokens.tookSymbol(',') || tokens.tookWords('CROSS', 'JOIN')) return 'cross';
    if (tokens.tookWords('JOIN') || tokens.tookWords('INNER', 'JOIN')) return 'inner';
    return tokens.tookWords('LEFT', 'JOIN') || tokens.tookWords('LEFT', 'OUTER', 'JOIN') ? 'left' : undefined;
  }

  #unnest(): JoinedUnnest<Syntax> {
    const tokens = this.#tokens;
    const { scope } = this.#expressions;
    const { at } = tokens.take();
    tokens.take();
    const array = this.#expressions.expression();
    tokens.expectSymbol(')');
    tokens.tookWords('AS');
    const name = scope.newName('a name for the element');
    scope.setElement(name);
    return { kind: 'unnest', at, name, array };
  }

  /** Whether an alias of the keyspace follows. After a misspelled clause, there is no other clause. */
  #tookAlias(): boolean {
    const tokens = this.#tokens;
    if (tokens.tookWords('AS')) return true;
    const { kind, text } = tokens.peek(1);
    const word = kind === 'word' ? text.toUpperCase() : '';
    const isClauseNext = AFTER_ALIAS.has(word) || OTHER_WORDS.has(word);
    const isEnd = kind === 'end' || [';', ',', ')'].some((symbol) => tokens.isSymbol(symbol, 1));
    const isKeyword = tokens.isWord('REMOVE') || tokens.isWord('ON');
    return isBareName(tokens.peek()) && !isKeyword && (isClauseNext || isEnd);
  }
}

/** How many tokens ahead the clause FROM of this SELECT begins. A member or a column can have that name too. */
export function findFrom(tokens: TokenStream): number | undefined {
  for (let ahead = 0, depth = 0; depth >= 0 && tokens.peek(ahead).kind !== 'end'; ahead++) {
    const { kind, text } = tokens.peek(ahead);
    const isName = tokens.peek(ahead + 1).kind === 'word';
    if (isName && (tokens.isSymbol('.', ahead) || tokens.isWord('AS', ahead))) ahead++;
    else if (kind === 'symbol') depth += Number('([{'.includes(text)) - Number(')]}'.includes(text));
    else if (depth === 0 && tokens.isWord('FROM', ahead)) return ahead;
  }
  return undefined;
}
