import { type OrderItem, UnnestVariable } from '@holdfast/expression';
import {
  EVERYTHING,
  type JoinedTable,
  type JoinStatement,
  type ParsedQuery,
  type SelectItem,
  type SelectStatement,
  type Statement,
  type Subquery,
  type Syntax,
} from './ast.ts';
import { ChangeParser } from './change-parser.ts';
import { nameColumns, type WrittenColumn } from './column-names.ts';
import { isBareName } from './dialects.ts';
import { ExpressionParser } from './expression-parser.ts';
import { findFrom, FromParser } from './from-parser.ts';
import { QueryError } from './query-error.ts';
import { cacheByText } from './recent-texts.ts';
import { Scope } from './scope.ts';
import { TokenStream } from './token-stream.ts';
import type { Token } from './token.ts';

/** The clauses of SELECT in their order. */
const CLAUSES = ['WHERE', 'GROUP BY', 'HAVING', 'ORDER BY', 'LIMIT', 'OFFSET'] as const;

/** Maximum number of columns of a result, or fields of GROUP BY or ORDER BY. */
const LIST_MAX = 64;

/**
 * Parses one statement. The grammar is in `docs/reference/sql.md`.
 *
 * @throws QueryError with line, column, and the expected syntax
 */
export const parseQuery: (text: string) => ParsedQuery = cacheByText((text) => {
  const tokens = new TokenStream(text);
  return new StatementParser(tokens, new ExpressionParser(tokens)).query();
});

/** A condition that stands alone: that of a write, a feed or an index. */
export interface ParsedCondition extends Pick<ParsedQuery, 'text' | 'parameters'> {
  readonly condition: Syntax;
}

/** Its fields name no keyspace. @throws QueryError */
export const parseCondition: (text: string) => ParsedCondition = cacheByText((text) => {
  const tokens = new TokenStream(text);
  const parser = new ExpressionParser(tokens);
  const condition = parser.expression();
  if (tokens.peek().kind !== 'end') tokens.unexpected('the end of the condition');
  return { text, condition, parameters: parser.parameters };
});

/**
 * Classifies a statement by its first word. `write`: `INSERT`, `UPDATE`, `DELETE` or `CREATE`. `invalid`: it cannot be split into
 * tokens, and its execution reports why.
 */
export function classifyStatement(text: string): 'read' | 'explain' | 'write' | 'drop' | 'invalid' {
  try {
    const tokens = new TokenStream(text);
    if (tokens.isWord('EXPLAIN')) return 'explain';
    if (tokens.isWord('DROP')) return 'drop';
    return ['INSERT', 'UPDATE', 'DELETE', 'CREATE'].some((verb) => tokens.isWord(verb)) ? 'write' : 'read';
  } catch (error) {
    if (error instanceof QueryError) return 'invalid';
    throw error;
  }
}

/** Whether the first word is that of a statement that can have batches. */
export function isUpdateOrDelete(text: string): boolean {
  if (classifyStatement(text) !== 'write') return false;
  const tokens = new TokenStream(text);
  return tokens.isWord('UPDATE') || tokens.isWord('DELETE');
}

/** An item of ORDER BY, GROUP BY or DISTINCT ON. */
interface Sortable {
  readonly expression: Syntax;
  /** Its only token, apart from parentheses. It may name a column of the result. */
  readonly token: Token | undefined;
}

type StarredTable = { readonly kind: 'keyspace' } | { readonly kind: 'unnest'; readonly name: string };

class StatementParser {
  readonly #tokens: TokenStream;
  readonly #expressions: ExpressionParser;
  /** The clauses that can still follow. */
  #clauses: readonly string[] = [];
  /** The columns of the result that contain an aggregate. */
  readonly #aggregated = new Set<SelectItem<Syntax>>();
  /** Those that have an alias. */
  readonly #named: SelectItem<Syntax>[] = [];
  /** Shared with the parsers of subqueries. */
  readonly #keyspaces: Set<string>;

  constructor(tokens: TokenStream, expressions: ExpressionParser, keyspaces = new Set<string>()) {
    this.#keyspaces = keyspaces;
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
    if (tokens.isWord('SELECT')) this.#expressions.parseSubquery = () => this.#subquery();
    const statement = this.#statement();
    tokens.tookSymbol(';');
    if (tokens.peek().kind !== 'end') {
      const clauses = this.#clauses.join(', ');
      tokens.unexpected(`${clauses === '' ? '' : `${clauses} or `}the end of the statement`);
    }
    const {
      subqueries,
      parameters,
      scope: { rowColumns, targets },
    } = this.#expressions;
    return {
      text: tokens.text,
      explain,
      statement,
      subqueries,
      parameters,
      rowColumns,
      hasAggregates: this.#expressions.aggregates > 0,
      targets,
      keyspaces: [...this.#keyspaces],
    };
  }

  #statement(): Statement<Syntax> {
    const tokens = this.#tokens;
    if (tokens.tookWords('SELECT')) return this.#select();
    const change = new ChangeParser(tokens, this.#expressions, {
      keyspace: () => this.#keyspace(),
      columns: () => (this.#tookOnlyStar() ? EVERYTHING : this.#items([{ kind: 'keyspace' }])),
      orderBy: () => this.#list(() => this.#orderItem([])),
      query: (at, end) => this.#source(at, end),
    }).statement();
    return change ?? tokens.unexpected('SELECT, INSERT, UPDATE, DELETE or EXPLAIN');
  }

  #select(): SelectStatement<Syntax> | JoinStatement<Syntax> {
    const tokens = this.#tokens;

    const { tables, end } = this.#lookAheadToFrom();
    const keyspaces = tables.filter((table) => table.kind === 'keyspace');
    const joined = keyspaces.length === 1 ? undefined : tables;
    const hasDistinct = !tokens.tookWords('ALL') && tokens.tookWords('DISTINCT');
    const hasOn = hasDistinct && tokens.isSymbol('(', 1) && tokens.tookWords('ON');
    const writtenOn = hasOn ? this.#distinctOn() : undefined;

    const items = joined === undefined && this.#tookOnlyStar() ? undefined : this.#items(tables);
    if (end === undefined ? !endsColumn(tokens, 0) : !tokens.isWord('FROM'))
      tokens.unexpected(items === undefined ? 'FROM' : 'a comma, AS or FROM');
    tokens.position = end ?? tokens.position;
    this.#clauses = CLAUSES;
    const columns = items ?? EVERYTHING;
    const distinctOn = writtenOn?.map((written) => this.#resolve(written, columns, true));
    const where = this.#took('WHERE') ? this.#expressions.expression() : undefined;

    const { scope } = this.#expressions;
    scope.setColumns(this.#named.filter((column) => !this.#aggregated.has(column)));
    const groupBy = this.#took('GROUP BY')
      ? this.#list(() => this.#resolve(this.#sortable(), columns, true))
      : [];
    // In HAVING, an aggregate can have the name of the field that it is computed of. The planner resolves such names.
    scope.setColumns([]);
    const having = this.#took('HAVING') ? this.#expressions.expression() : undefined;
    scope.setColumns(this.#named.filter((column) => !this.#aggregated.has(column)));
    const orderBy = this.#took('ORDER BY') ? this.#list(() => this.#orderItem(columns)) : [];

    const limit = this.#took('LIMIT') ? this.#expressions.operand() : undefined;
    const offsetAt = tokens.peek().at;
    if (limit !== undefined && tokens.isSymbol(',')) {
      tokens.fail(offsetAt, 'LIMIT takes one number: LIMIT 10, 20 is LIMIT 20 OFFSET 10');
    }
    const offset: Syntax = this.#took('OFFSET')
      ? this.#expressions.operand()
      : { kind: 'literal', at: offsetAt, value: 0 };
    const clauses = {
      distinct: hasDistinct && !hasOn,
      distinctOn,
      where,
      groupBy,
      having,
      orderBy,
      limit,
      offset,
    };
    if (joined !== undefined) return { kind: 'join', tables, items: columns, ...clauses };
    const unnest = tables.find((table) => table.kind === 'unnest');
    return { kind: 'select', keyspace: keyspaces[0].keyspace, unnest, items, ...clauses };
  }

  /** Parses FROM without moving on, because the columns before it use its names. @returns also the position after it */
  #lookAheadToFrom(): { readonly tables: readonly JoinedTable<Syntax>[]; readonly end?: number } {
    const tokens = this.#tokens;
    const start = tokens.position;
    const ahead = findFrom(tokens);
    if (ahead === undefined) return { tables: [] };
    tokens.position += ahead + 1;
    const tables = new FromParser(tokens, this.#expressions).tables();
    for (const table of tables) if (table.kind === 'keyspace') this.#keyspaces.add(table.keyspace);
    const end = tokens.position;
    tokens.position = start;
    return { tables, end };
  }

  /** Parses what follows SELECT in a subquery. */
  #subquery(): Pick<Subquery, 'statement' | 'subqueries'> {
    const expressions = this.#expressions;
    const { scope, aggregates, subqueries } = expressions;
    const own: Subquery[] = [];
    Object.assign(expressions, { scope: new Scope(this.#tokens, scope), subqueries: own });
    const statement = new StatementParser(this.#tokens, expressions, this.#keyspaces).#select();
    Object.assign(expressions, { scope, aggregates, subqueries });
    return { statement, subqueries: own };
  }

  /** The query of an INSERT. Spaces before it keep the positions of errors. */
  #source(at: number, end: number): ParsedQuery {
    const { text } = this.#tokens;
    const query = parseQuery(text.slice(0, at).replaceAll(/[^\n]/gu, ' ') + text.slice(at, end));
    for (const keyspace of query.keyspaces) this.#keyspaces.add(keyspace);
    for (const number of query.parameters) this.#expressions.parameters.add(number);
    for (const column of query.rowColumns) this.#expressions.scope.rowColumns.add(column);
    return query;
  }

  #distinctOn(): readonly Sortable[] {
    this.#tokens.expectSymbol('(');
    const written = this.#list(() => this.#sortable());
    this.#tokens.expectSymbol(')');
    return written;
  }

  /** `*`, or `u.*` with the name of the keyspace, as the only column. */
  #tookOnlyStar(): boolean {
    const tokens = this.#tokens;
    const isQualified = tokens.isSymbol('.', 1) && tokens.peek().text === this.#expressions.scope.qualifier;
    const ahead = isQualified ? 2 : 0;
    if (!tokens.isSymbol('*', ahead) || tokens.isSymbol(',', ahead + 1)) return false;
    tokens.position += ahead + 1;
    return true;
  }

  #took(clause: (typeof CLAUSES)[number]): boolean {
    if (!this.#tokens.tookWords(...clause.split(' '))) return false;
    this.#clauses = CLAUSES.slice(CLAUSES.indexOf(clause) + 1);
    return true;
  }

  /** @param tables what `*` stands for */
  #items(tables: readonly StarredTable[]): readonly SelectItem<Syntax>[] {
    const tokens = this.#tokens;

    const written = this.#list((): readonly (WrittenColumn & { readonly isAggregated?: boolean })[] => {
      const starred = this.#tookStarOf(tables);
      if (starred !== undefined) return starred.map((expression) => ({ expression, alias: undefined }));
      const before = this.#expressions.aggregates;
      const expression = this.#expressions.expression();
      const hasAlias = tokens.tookWords('AS') || (isBareName(tokens.peek()) && endsColumn(tokens, 1));
      const alias = hasAlias ? tokens.name('a name for the column') : undefined;
      return [{ expression, alias, isAggregated: this.#expressions.aggregates > before }];
    }).flat();
    if (written.length > LIST_MAX) tokens.fail(tokens.peek().at, `a result has at most ${LIST_MAX} columns`);
    const items = nameColumns(written);
    for (const [i, item] of items.entries()) {
      if (written[i].alias === item.name) this.#named.push(item);
      if (written[i].isAggregated === true) this.#aggregated.add(item);
    }
    return items;
  }

  /** The columns of `*` or `o.*`: the key and the document of each keyspace, and the element of UNNEST. */
  #tookStarOf(tables: readonly StarredTable[]): readonly Syntax[] | undefined {
    const tokens = this.#tokens;
    const { at, text } = tokens.peek();
    const { scope } = this.#expressions;
    const isQualified = tokens.isSymbol('.', 1) && tokens.isSymbol('*', 2);
    const only = isQualified ? (text === scope.qualifier ? 0 : scope.tableOf(text)) : undefined;
    if (isQualified && only === undefined) tokens.fail(at, `the statement has no keyspace "${text}"`);
    const isJoin = tables.filter(({ kind }) => kind === 'keyspace').length > 1;
    if (only !== undefined) tokens.position += 2;
    if (!tokens.tookSymbol('*')) return undefined;
    if (tables.length === 0)
      tokens.fail(tokens.peek().at, 'expected FROM, because * stands for the columns of a keyspace');
    return tables.flatMap((joined, table): readonly Syntax[] => {
      if (only !== undefined && table !== only) return [];
      if (joined.kind === 'unnest')
        return [{ kind: 'variable', at, variable: UnnestVariable.element, name: joined.name }];
      return EVERYTHING.map(({ expression }) => ({ ...expression, at, ...(isJoin && { table }) }));
    });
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
   * also over `_key` and `_value`.
   */
  #resolve(
    { expression, token }: Sortable,
    columns: readonly SelectItem<Syntax>[],
    isGrouping: boolean,
  ): Syntax {
    if (token?.kind === 'number') {
      const column = /^\d+$/.test(token.text)
        ? (columns[Number(token.text) - 1] as SelectItem<Syntax> | undefined)
        : undefined;
      return (
        column?.expression ??
        this.#tokens.fail(
          token.at,
          columns.length === 0
            ? 'name a field here, not a position'
            : `the result has the columns 1 to ${columns.length}`,
        )
      );
    }
    const isName = token?.kind === 'word' || token?.kind === 'name';
    const column = isName ? columns.find(({ name }) => name === token.text) : undefined;

    const isField = expression.kind === 'path' && expression.path.length > 0;
    const isHidden =
      isGrouping &&
      column !== undefined &&
      (!isField || this.#aggregated.has(column) || this.#hasBorrowedName(column));
    return column === undefined || isHidden ? expression : column.expression;
  }

  /** `p::text` and `user.id` are named after a field, and must not take its place in GROUP BY. */
  #hasBorrowedName(column: SelectItem<Syntax>): boolean {
    const { expression } = column;
    return (
      !this.#named.includes(column) &&
      (expression.kind === 'path' ? expression.path.length > 1 : expression.kind !== 'call')
    );
  }

  #orderItem(columns: readonly SelectItem<Syntax>[]): OrderItem<Syntax> {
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

  #keyspace(): string {
    const { keyspace } = new FromParser(this.#tokens, this.#expressions).keyspace();
    this.#keyspaces.add(keyspace);
    return keyspace;
  }

  #list<T>(item: () => T): readonly T[] {
    const { at } = this.#tokens.peek();
    const items = this.#tokens.list(item);
    if (items.length > LIST_MAX) this.#tokens.fail(at, `a list of ${items.length}, the limit is ${LIST_MAX}`);
    return items;
  }
}

/** Whether a token can follow a column of a result. */
function endsColumn(tokens: TokenStream, ahead: number): boolean {
  return (
    tokens.peek(ahead).kind === 'end' ||
    [',', ')', ';'].some((symbol) => tokens.isSymbol(symbol, ahead)) ||
    ['FROM', ...CLAUSES].some((clause) => tokens.isWord(clause.split(' ')[0], ahead))
  );
}

/** Whether a statement changes rows or indexes. */
export function isWriting(text: string): boolean {
  return ['write', 'drop'].includes(classifyStatement(text));
}
