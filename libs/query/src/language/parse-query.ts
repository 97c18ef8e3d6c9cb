import { assert } from '@holdfast/io';
import { EVERYTHING } from './ast.ts';
import type { Expression, OrderItem, ParsedQuery, SelectItem, SelectStatement, Statement } from './ast.ts';
import { ChangeParser } from './change-parser.ts';
import { isReserved, NO_JOIN, OTHER_WORDS } from './dialects.ts';
import { ExpressionParser, type Bindings } from './expression-parser.ts';
import type { Token } from './token.ts';
import { TokenStream } from './token-stream.ts';

/** The clauses of SELECT in their order. */
const CLAUSES = ['WHERE', 'GROUP BY', 'HAVING', 'ORDER BY', 'LIMIT', 'OFFSET'] as const;

const AFTER_ALIAS: ReadonlySet<string> = new Set([
  ...CLAUSES.map((clause) => clause.split(' ')[0]),
  'SET',
  'REMOVE',
]);

/** Most rows that `OFFSET` skips. Sums with page sizes stay safe integers. */
const OFFSET_MAX = 2 ** 40;

const STAR_ALONE = '* stands alone: with other columns, name them, as in key, value, revision';

/** Maximum number of columns of a result, or fields of GROUP BY or ORDER BY. */
const LIST_MAX = 64;

/**
 * Parses one statement. The grammar is in `docs/guide/queries.md`.
 *
 * @throws QueryError with line, column, and the expected syntax
 */
export function parseQuery(text: string, givens: Bindings): ParsedQuery {
  const tokens = new TokenStream(text);
  const expressions = new ExpressionParser(tokens, givens);
  const query = new StatementParser(tokens, expressions).query();
  return { ...query, unusedParameter: expressions.finish() };
}

/** Whether a statement begins with `EXPLAIN`. @throws QueryError for text that cannot be divided into tokens */
export function beginsWithExplain(text: string): boolean {
  return new TokenStream(text).tookWords('EXPLAIN');
}

/** Whether a statement begins with `INSERT`, `UPDATE`, `DELETE`, `CREATE` or `DROP`. @throws QueryError like {@link beginsWithExplain} */
export function beginsWithWrite(text: string): boolean {
  const tokens = new TokenStream(text);
  return ['INSERT', 'UPDATE', 'DELETE', 'CREATE', 'DROP'].some((verb) => tokens.isWord(verb));
}

/** An item of ORDER BY, GROUP BY or DISTINCT ON. */
interface Sortable {
  readonly expression: Expression;
  /** Its only token, apart from parentheses. It may name a column of the result. */
  readonly token: Token | undefined;
}

class StatementParser {
  readonly #tokens: TokenStream;
  readonly #expressions: ExpressionParser;
  /** The clauses that can still follow. */
  #clauses: readonly string[] = [];
  /** The columns of the result that contain an aggregate. */
  readonly #aggregated = new Set<SelectItem>();
  /** Those that have an alias. */
  readonly #named: SelectItem[] = [];

  constructor(tokens: TokenStream, expressions: ExpressionParser) {
    this.#tokens = tokens;
    this.#expressions = expressions;
  }

  query(): ParsedQuery {
    const tokens = this.#tokens;
    const isExplained = tokens.tookWords('EXPLAIN');
    const explain = !isExplained
      ? 'no'
      : tokens.tookWords('ANALYZE') || tokens.tookWords('ANALYSE')
        ? 'analyze'
        : 'plan';
    const statement = this.#statement();
    tokens.tookSymbol(';');
    if (tokens.peek().kind !== 'end') {
      const clauses = this.#clauses.join(', ');
      tokens.unexpected(`${clauses === '' ? '' : `${clauses} or `}the end of the statement`);
    }
    return { explain, statement };
  }

  #statement(): Statement {
    const tokens = this.#tokens;
    if (tokens.tookWords('SELECT')) return this.#select();
    const change = new ChangeParser(tokens, this.#expressions, {
      keyspace: () => this.#keyspace(),
      columns: () => (this.#tookStar() ? EVERYTHING : this.#items(true)),
      orderBy: () => this.#list(() => this.#orderItem([])),
      count: (word) => this.#count(word),
    }).statement();
    return change ?? tokens.unexpected('SELECT, INSERT, UPDATE, DELETE or EXPLAIN');
  }

  #select(): SelectStatement {
    const tokens = this.#tokens;
    const { keyspace, unnest, end } = this.#lookAheadToFrom();
    const hasDistinct = !tokens.tookWords('ALL') && tokens.tookWords('DISTINCT');
    const hasOn = hasDistinct && tokens.isSymbol('(', 1) && tokens.tookWords('ON');
    const writtenOn = hasOn ? this.#distinctOn() : undefined;
    const items = this.#tookStar() ? undefined : this.#items();
    if (items === undefined && tokens.isSymbol(',')) tokens.fail(tokens.peek().at, STAR_ALONE);
    if (!tokens.isWord('FROM')) tokens.unexpected(items === undefined ? 'FROM' : 'a comma, AS or FROM');
    // Only unbalanced brackets hide FROM, and the columns would have failed for them.
    assert(end > tokens.position, 'FROM has been parsed');
    tokens.position = end;
    this.#clauses = CLAUSES;
    const columns = items ?? EVERYTHING;
    const distinctOn = writtenOn?.map((written) => this.#resolve(written, columns, true));
    const where = this.#took('WHERE') ? this.#expressions.condition() : undefined;
    const { scope } = this.#expressions;
    scope.setColumns(this.#named.filter((column) => !this.#aggregated.has(column)));
    const groupBy = this.#took('GROUP BY')
      ? this.#list(() => this.#resolve(this.#sortable(), columns, true))
      : [];
    // In HAVING, an aggregate can have the name of the field that it is computed of. The planner resolves such names.
    scope.setColumns([]);
    const having = this.#took('HAVING') ? this.#expressions.condition() : undefined;
    scope.setColumns(this.#named.filter((column) => !this.#aggregated.has(column)));
    const orderBy = this.#took('ORDER BY') ? this.#list(() => this.#orderItem(columns)) : [];
    const limit = this.#took('LIMIT') ? this.#count('LIMIT') : undefined;
    const offsetAt = tokens.peek().at;
    if (limit !== undefined && tokens.isSymbol(',')) {
      tokens.fail(offsetAt, 'LIMIT takes one number: LIMIT 10, 20 is LIMIT 20 OFFSET 10');
    }
    const offset = this.#took('OFFSET') ? this.#count('OFFSET') : 0;
    if (offset > OFFSET_MAX) tokens.fail(offsetAt, `OFFSET is ${offset}, the limit is ${OFFSET_MAX}`);
    if (offset > 0 && orderBy.length === 0) {
      tokens.fail(offsetAt, 'OFFSET needs ORDER BY: without one, rows have no order to count in');
    }
    const source = { keyspace, unnest, distinct: hasDistinct && !hasOn, distinctOn };
    return { kind: 'select', ...source, items, where, groupBy, having, orderBy, limit, offset };
  }

  /** Parses FROM without moving on, because the columns before it use its names. @returns also the position after it */
  #lookAheadToFrom(): Pick<SelectStatement, 'keyspace' | 'unnest'> & { readonly end: number } {
    const tokens = this.#tokens;
    const start = tokens.position;
    const ahead = findFrom(tokens);
    // The columns are parsed then, and end with an error.
    if (ahead === undefined) return { keyspace: '', end: start };
    tokens.position += ahead + 1;
    const keyspace = this.#keyspace();
    const unnest = tokens.tookSymbol(',') || tokens.tookWords('CROSS', 'JOIN') ? this.#unnest() : undefined;
    const end = tokens.position;
    tokens.position = start;
    return { keyspace, unnest, end };
  }

  #unnest(): SelectStatement['unnest'] {
    const tokens = this.#tokens;
    const { scope, build } = this.#expressions;
    if (!tokens.isSymbol('(', 1) || !tokens.tookWords('UNNEST')) tokens.fail(tokens.peek().at, NO_JOIN);
    tokens.take();
    const array = build.array('UNNEST', this.#expressions.expression());
    tokens.expectSymbol(')');
    tokens.tookWords('AS');
    const name = scope.newName('a name for the element');
    scope.setElement(name);
    if (tokens.isSymbol(','))
      tokens.fail(tokens.peek().at, 'FROM has one UNNEST, which can take items[*].tags[*]');
    return { array, name };
  }

  #distinctOn(): readonly Sortable[] {
    this.#tokens.expectSymbol('(');
    const written = this.#list(() => this.#sortable());
    this.#tokens.expectSymbol(')');
    return written;
  }

  /** `*`, or `u.*` with the name of the keyspace. */
  #tookStar(): boolean {
    const tokens = this.#tokens;
    const isQualified = tokens.isSymbol('.', 1) && tokens.isSymbol('*', 2);
    if (isQualified && tokens.peek().text === this.#expressions.scope.qualifier) tokens.position += 2;
    return tokens.tookSymbol('*');
  }

  #took(clause: (typeof CLAUSES)[number]): boolean {
    if (!this.#tokens.tookWords(...clause.split(' '))) return false;
    this.#clauses = CLAUSES.slice(CLAUSES.indexOf(clause) + 1);
    return true;
  }

  /** @param mayEnd whether the statement can end after them */
  #items(mayEnd = false): readonly SelectItem[] {
    const tokens = this.#tokens;
    const isLast = (): boolean => mayEnd && (tokens.peek(1).kind === 'end' || tokens.isSymbol(';', 1));
    const { build } = this.#expressions;
    const names = new Set<string>();
    return this.#list(() => {
      const { at: start } = tokens.peek();
      if (this.#tookStar()) tokens.fail(start, STAR_ALONE);
      const before = build.aggregates;
      const expression = this.#expressions.expression();
      const { at } = tokens.peek();
      const hasAlias =
        tokens.tookWords('AS') ||
        (this.#isBareName() && (tokens.isSymbol(',', 1) || tokens.isWord('FROM', 1) || isLast()));
      const name = hasAlias ? tokens.name('a name for the column') : freeName(columnName(expression), names);
      if (names.has(name)) tokens.fail(at, `two columns have the name ${name}`);
      names.add(name);
      const item = { expression, name };
      if (hasAlias) this.#named.push(item);
      if (build.aggregates > before) this.#aggregated.add(item);
      return item;
    });
  }

  /** Whether the next token can be an alias without AS. */
  #isBareName(): boolean {
    const { kind, text } = this.#tokens.peek();
    return kind === 'name' || (kind === 'word' && !isReserved(text) && !OTHER_WORDS.has(text.toUpperCase()));
  }

  #sortable(): Sortable {
    const start = this.#tokens.position;
    const expression = this.#expressions.expression();
    const written = this.#tokens
      .since(start)
      .filter(({ kind, text }) => kind !== 'symbol' || !'()'.includes(text));
    return { expression, token: written.length === 1 ? written[0] : undefined };
  }

  /**
   * A number is the position of a column of the result, from 1. The name of a column takes precedence over a field, and in ORDER BY
   * also over `key` and `value`. Other constants, such as quoted names, are rejected.
   */
  #resolve({ expression, token }: Sortable, columns: readonly SelectItem[], isGrouping: boolean): Expression {
    if (token?.kind === 'number') {
      const column = /^\d+$/.test(token.text)
        ? (columns[Number(token.text) - 1] as SelectItem | undefined)
        : undefined;
      return (
        column?.expression ?? this.#tokens.fail(token.at, `the result has the columns 1 to ${columns.length}`)
      );
    }
    const isName = token?.kind === 'word' || token?.kind === 'name';
    const column = isName ? columns.find(({ name }) => name === token.text) : undefined;
    if (expression.kind === 'literal' && column?.expression !== expression)
      this.#tokens.fail(expression.at, 'a constant is the same for every row: name a field or a column');
    const isField = expression.kind === 'path' && expression.path.length > 0;
    const isHidden = isGrouping && column !== undefined && (!isField || this.#aggregated.has(column));
    return column === undefined || isHidden ? expression : column.expression;
  }

  #orderItem(columns: readonly SelectItem[]): OrderItem {
    const tokens = this.#tokens;
    const expression = this.#resolve(this.#sortable(), columns, false);
    const descending = tokens.tookWords('DESC');
    if (!descending) tokens.tookWords('ASC');
    let nullsFirst = !descending;
    if (tokens.tookWords('NULLS')) {
      nullsFirst = tokens.tookWords('FIRST');
      if (!nullsFirst) tokens.expectWord('LAST');
    }
    return { expression, descending, nullsFirst };
  }

  /** The name of the keyspace, and its alias. */
  #keyspace(): string {
    const quotes = 'double quotes, unless it is one word';
    const name = this.#tokens.name(`the name of a keyspace, in ${quotes}`);
    const { at } = this.#tokens.peek();
    if (this.#tokens.isSymbol('-') || this.#tokens.isSymbol('.')) {
      this.#tokens.fail(
        at,
        `the name of a keyspace stands in ${quotes}: "${name}${this.#tokens.peek().text}…"`,
      );
    }
    const { scope } = this.#expressions;
    scope.setKeyspace(name, this.#tookAlias() ? scope.newName('a name for the keyspace') : undefined);
    return name;
  }

  /** Whether an alias of the keyspace follows. After a misspelled clause, there is no other clause. */
  #tookAlias(): boolean {
    const tokens = this.#tokens;
    if (tokens.tookWords('AS')) return true;
    const { kind, text } = tokens.peek(1);
    const word = kind === 'word' ? text.toUpperCase() : '';
    const isClauseNext = AFTER_ALIAS.has(word) || OTHER_WORDS.has(word);
    const isEnd = kind === 'end' || tokens.isSymbol(';', 1) || tokens.isSymbol(',', 1);
    return this.#isBareName() && !tokens.isWord('REMOVE') && (isClauseNext || isEnd);
  }

  #count(word: string): number {
    const { value, at } = this.#expressions.constant('a whole number');
    if (typeof value !== 'number' || value < 0) this.#tokens.fail(at, `${word} takes a whole number from 0`);
    return value;
  }

  #list<T>(item: () => T): readonly T[] {
    const { at } = this.#tokens.peek();
    const items = this.#tokens.list(item);
    if (items.length > LIST_MAX) this.#tokens.fail(at, `a list of ${items.length}, the limit is ${LIST_MAX}`);
    return items;
  }
}

/** The default name of a column: `city` for `address.city`, `count` for `COUNT(*)`. */
function columnName(expression: Expression): string {
  switch (expression.kind) {
    case 'column':
    case 'call':
    case 'aggregate':
      return expression.name.toLowerCase();
    case 'path':
      return String(expression.path.findLast((step) => typeof step === 'string') ?? 'value');
    case 'member':
      return expression.steps.findLast((step) => typeof step === 'string') ?? columnName(expression.operand);
    case 'variable':
      return expression.name;
    default:
      return 'column';
  }
}

function freeName(name: string, taken: ReadonlySet<string>): string {
  let free = name;
  for (let i = 2; taken.has(free); i++) free = `${name}_${i}`;
  return free;
}

/** How many tokens ahead the clause FROM begins. A member or a column can have that name too. */
function findFrom(tokens: TokenStream): number | undefined {
  for (let ahead = 0, depth = 0; tokens.peek(ahead).kind !== 'end'; ahead++) {
    const { kind, text } = tokens.peek(ahead);
    const isName = tokens.peek(ahead + 1).kind === 'word';
    if (isName && (tokens.isSymbol('.', ahead) || tokens.isWord('AS', ahead))) ahead++;
    else if (kind === 'symbol') depth += Number('([{'.includes(text)) - Number(')]}'.includes(text));
    else if (depth <= 0 && tokens.isWord('FROM', ahead)) return ahead;
  }
  return undefined;
}
