import { formatPath, type JsonPath } from '@holdfast/index';
import type {
  Assignment,
  DeleteStatement,
  Expression,
  OrderItem,
  ParsedQuery,
  SelectItem,
  SelectStatement,
  Statement,
  UpdateStatement,
} from './ast.ts';
import { OTHER_WORDS } from './dialects.ts';
import { ExpressionParser, type Bindings, isColumn } from './expression-parser.ts';
import { TokenStream } from './token-stream.ts';

/** The clauses of SELECT in their order. */
const CLAUSES = ['WHERE', 'GROUP BY', 'HAVING', 'ORDER BY', 'LIMIT', 'OFFSET'] as const;

/** Most rows that `OFFSET` skips. Sums with page sizes stay safe integers. */
const OFFSET_MAX = 2 ** 40;

const STAR_ALONE = '* stands alone: with other columns, name them, as in key, value, revision';

/** Maximum number of columns of a result, fields of GROUP BY or ORDER BY, or assignments. */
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
  return { ...query, unusedParameter: expressions.unusedParameter };
}

/** Whether a statement begins with `EXPLAIN`. @throws QueryError for text that cannot be divided into tokens */
export function beginsWithExplain(text: string): boolean {
  return new TokenStream(text).tookWords('EXPLAIN');
}

/** Whether a statement begins with `UPDATE` or `DELETE`. @throws QueryError like {@link beginsWithExplain} */
export function beginsWithWrite(text: string): boolean {
  const tokens = new TokenStream(text);
  return tokens.tookWords('UPDATE') || tokens.tookWords('DELETE');
}

class StatementParser {
  readonly #tokens: TokenStream;
  readonly #expressions: ExpressionParser;
  /** The clauses that can still follow. */
  #clauses: readonly string[] = [];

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
    this.#expressions.refuseQualifiedFields(statement.keyspace);
    return { explain, statement };
  }

  #statement(): Statement {
    const tokens = this.#tokens;
    if (tokens.tookWords('SELECT')) return this.#select();
    if (tokens.tookWords('UPDATE')) return this.#update();
    if (tokens.tookWords('DELETE')) return this.#delete();
    return tokens.unexpected('SELECT, UPDATE, DELETE or EXPLAIN');
  }

  #select(): SelectStatement {
    const tokens = this.#tokens;
    const distinct = !tokens.tookWords('ALL') && tokens.tookWords('DISTINCT');
    const items = tokens.tookSymbol('*') ? undefined : this.#items();
    if (items === undefined && tokens.isSymbol(',')) tokens.fail(tokens.peek().at, STAR_ALONE);
    if (!tokens.tookWords('FROM')) tokens.unexpected(items === undefined ? 'FROM' : 'a comma, AS or FROM');
    const keyspace = this.#keyspace();
    this.#refuseSecondName();
    this.#clauses = CLAUSES;
    const where = this.#took('WHERE') ? this.#expressions.condition() : undefined;
    const groupBy = this.#took('GROUP BY') ? this.#list(() => this.#expressions.sortable()) : [];
    const having = this.#took('HAVING') ? this.#expressions.condition() : undefined;
    const orderBy = this.#took('ORDER BY') ? this.#list(() => this.#orderItem(items)) : [];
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
    return { kind: 'select', keyspace, distinct, items, where, groupBy, having, orderBy, limit, offset };
  }

  #took(clause: (typeof CLAUSES)[number]): boolean {
    if (!this.#tokens.tookWords(...clause.split(' '))) return false;
    this.#clauses = CLAUSES.slice(CLAUSES.indexOf(clause) + 1);
    return true;
  }

  #items(): readonly SelectItem[] {
    const names = new Set<string>();
    return this.#list(() => {
      if (this.#tokens.isSymbol('*')) this.#tokens.fail(this.#tokens.peek().at, STAR_ALONE);
      const expression = this.#expressions.expression();
      const { at } = this.#tokens.peek();
      const alias = this.#tokens.tookWords('AS') ? this.#name('a name for the column') : undefined;
      const name = alias ?? freeName(columnName(expression), names);
      if (names.has(name)) this.#tokens.fail(at, `two columns have the name ${name}`);
      names.add(name);
      return { expression, name };
    });
  }

  #orderItem(items: readonly SelectItem[] | undefined): OrderItem {
    const tokens = this.#tokens;
    let ahead = 0;
    while (tokens.isSymbol('(', ahead)) ahead++;
    const { text } = tokens.peek(ahead);
    const isPath = tokens.isSymbol('.', ahead + 1) || tokens.isSymbol('[', ahead + 1);
    const written = this.#expressions.sortable();
    // The name of a result column takes precedence over a field, and over `key` and `value`.
    const named = !isPath && (written.kind === 'path' || written.kind === 'column') ? text : undefined;
    const expression = items?.find(({ name }) => name === named)?.expression ?? written;
    const descending = tokens.tookWords('DESC');
    if (!descending) tokens.tookWords('ASC');
    let nullsFirst = !descending;
    if (tokens.tookWords('NULLS')) {
      nullsFirst = tokens.tookWords('FIRST');
      if (!nullsFirst) tokens.expectWord('LAST');
    }
    return { expression, descending, nullsFirst };
  }

  #update(): UpdateStatement {
    const tokens = this.#tokens;
    const keyspace = this.#keyspace();
    tokens.expectWord('SET');
    const assignments = this.#list((): Assignment => {
      const { at } = tokens.peek();
      const path = this.#expressions.path();
      const [first] = path;
      if (path.length === 1 && isColumn(first)) {
        tokens.fail(at, `${first} is no part of the document; a member of that name is value.${first}`);
      }
      const inner = first === 'value' ? path.slice(1) : path;
      if (inner.length === 0) tokens.fail(at, 'SET changes fields of a document: name one');
      tokens.expectSymbol('=');
      // `SET a = 1 AND b = 2` is valid SQL, which assigns a truth value to `a`. Nearly always, a comma was meant.
      if (joinsEqualityByAnd(tokens))
        tokens.fail(
          at,
          'assignments are separated by commas, not by AND; to assign a condition, put it in parentheses',
        );
      return { path: inner, value: this.#expressions.expression() };
    });
    for (const [i, { path, value }] of assignments.entries()) {
      const earlier = assignments.slice(0, i).find((other) => overlap(other.path, path));
      if (earlier === undefined) continue;
      const [first, second] = [formatPath(earlier.path), formatPath(path)];
      const reason =
        first === second ? `${first} twice` : `both ${first} and ${second}, and one contains the other`;
      tokens.fail(value.at, `SET has ${reason}`);
    }
    return { kind: 'update', keyspace, assignments, where: this.#requiredWhere('UPDATE') };
  }

  #delete(): DeleteStatement {
    this.#tokens.expectWord('FROM');
    return { kind: 'delete', keyspace: this.#keyspace(), where: this.#requiredWhere('DELETE') };
  }

  /** WHERE is required, so that a truncated statement does not change every row. */
  #requiredWhere(verb: string): Expression {
    if (!this.#tokens.tookWords('WHERE')) this.#tokens.unexpected(`WHERE (${verb} of all rows: WHERE TRUE)`);
    return this.#expressions.condition();
  }

  #keyspace(): string {
    const quotes = 'double quotes, unless it is one word';
    const name = this.#name(`the name of a keyspace, in ${quotes}`);
    const { at } = this.#tokens.peek();
    if (this.#tokens.isSymbol('-') || this.#tokens.isSymbol('.')) {
      this.#tokens.fail(
        at,
        `the name of a keyspace stands in ${quotes}: "${name}${this.#tokens.peek().text}…"`,
      );
    }
    return name;
  }

  /** @throws QueryError for `FROM users u` and `FROM users, orders` */
  #refuseSecondName(): void {
    const tokens = this.#tokens;
    const { kind, text, at } = tokens.peek();
    if (tokens.isSymbol(',')) tokens.fail(at, 'a statement reads one keyspace, there are no joins');
    // After a misspelled clause there is no other clause.
    const isEnd = tokens.peek(1).kind === 'end' || isClause(tokens.peek(1).text);
    const isName = kind === 'word' && !isClause(text) && !OTHER_WORDS.has(text.toUpperCase());
    if (!tokens.isWord('AS') && !(isName && isEnd)) return;
    tokens.fail(at, 'a keyspace has no second name: fields stand alone, as in name or address.city');
  }

  #name(expected: string): string {
    const { kind, text } = this.#tokens.peek();
    if (kind !== 'word' && kind !== 'name') this.#tokens.unexpected(expected);
    this.#tokens.take();
    return text;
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

/** Whether one path begins with the other. */
function overlap(a: JsonPath, b: JsonPath): boolean {
  return a.every((step, i) => i >= b.length || step === b[i]);
}

function isClause(word: string): boolean {
  return CLAUSES.some((clause) => clause.split(' ')[0] === word.toUpperCase());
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
    default:
      return 'column';
  }
}

function freeName(name: string, taken: ReadonlySet<string>): string {
  let free = name;
  for (let i = 2; taken.has(free); i++) free = `${name}_${i}`;
  return free;
}

/** Whether the value of an assignment, which begins at the next token, has an `=` after an `AND` outside of parentheses. */
function joinsEqualityByAnd(tokens: TokenStream): boolean {
  let [depth, hasAnd] = [0, false];
  for (let ahead = 0; tokens.peek(ahead).kind !== 'end'; ahead++) {
    if (tokens.isSymbol('(', ahead)) depth++;
    else if (tokens.isSymbol(')', ahead)) depth--;
    else if (depth > 0) continue;
    // A member can have the name of a keyword.
    else if (tokens.isSymbol('.', ahead)) ahead++;
    else if (tokens.isSymbol(',', ahead) || tokens.isWord('WHERE', ahead)) return false;
    else if (tokens.isWord('AND', ahead)) hasAnd = true;
    else if (hasAnd && tokens.isSymbol('=', ahead)) return true;
  }
  return false;
}
