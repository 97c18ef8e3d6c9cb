import { type Assignment, FIELDS_MAX, type OrderItem } from '@holdfast/expression';
import { formatPath, type JsonPath } from '@holdfast/index';
import type {
  ChangeClauses,
  ChangeStatement,
  DeleteStatement,
  InsertedRow,
  InsertSource,
  InsertStatement,
  ParsedQuery,
  SelectItem,
  Syntax,
  UniqueTarget,
  UpdateStatement,
} from './ast.ts';
import { listColumnNames } from './column-names.ts';
import type { ExpressionParser } from './expression-parser.ts';
import type { TokenStream } from './token-stream.ts';
import type { Token } from './token.ts';

/** Parsers of the clauses that changes have in common with SELECT. */
export interface SharedClauses {
  /** The name of the keyspace, and its alias. */
  keyspace(): string;
  /** `*` or a list of columns. */
  columns(): readonly SelectItem<Syntax>[];
  orderBy(): readonly OrderItem<Syntax>[];
  /** Parses `[at, end)` of the text as a statement of its own. */
  query(at: number, end: number): ParsedQuery;
}

/** Parses INSERT, UPDATE and DELETE. */
export class ChangeParser {
  readonly #tokens: TokenStream;
  readonly #expressions: ExpressionParser;
  readonly #shared: SharedClauses;

  constructor(tokens: TokenStream, expressions: ExpressionParser, shared: SharedClauses) {
    this.#tokens = tokens;
    this.#expressions = expressions;
    this.#shared = shared;
  }

  /** Undefined when another kind of statement follows. */
  statement(): ChangeStatement<Syntax> | undefined {
    if (this.#tokens.tookWords('INSERT')) return this.#insert();
    if (this.#tokens.tookWords('UPDATE')) return this.#update();
    return this.#tokens.tookWords('DELETE') ? this.#delete() : undefined;
  }

  #update(): UpdateStatement<Syntax> {
    const keyspace = this.#shared.keyspace();
    return { kind: 'update', keyspace, ...this.#fieldChanges(false), ...this.#clauses('UPDATE') };
  }

  #delete(): DeleteStatement<Syntax> {
    this.#tokens.expectWord('FROM');
    return { kind: 'delete', keyspace: this.#shared.keyspace(), ...this.#clauses('DELETE') };
  }

  #clauses(verb: string): ChangeClauses<Syntax> {
    const tokens = this.#tokens;
    // WHERE is required, so that a truncated statement does not change every row.
    if (!tokens.tookWords('WHERE')) tokens.unexpected(`WHERE (${verb} of all rows: WHERE TRUE)`);
    const where = this.#expressions.expression();
    // SQLite has RETURNING before ORDER BY, and MariaDB after LIMIT.
    const early = this.#returning();
    const orderBy = tokens.tookWords('ORDER', 'BY') ? this.#shared.orderBy() : [];
    if (orderBy.length > 0 && !tokens.isWord('LIMIT')) tokens.unexpected('LIMIT');
    const limit = tokens.tookWords('LIMIT') ? this.#expressions.operand() : undefined;
    return { where, orderBy, limit, returning: early ?? this.#returning() };
  }

  #returning(isInsert = false): readonly SelectItem<Syntax>[] | undefined {
    if (!this.#tokens.tookWords('RETURNING')) return undefined;
    return this.#expressions.scope.inReturning(isInsert, () => this.#shared.columns());
  }

  #insert(): InsertStatement<Syntax> {
    const tokens = this.#tokens;
    tokens.expectWord('INTO');
    const keyspace = this.#shared.keyspace();
    const columns = tokens.isWord('SELECT') ? (['_key', []] as const) : this.#insertedColumns();
    const given = tokens.isWord('SELECT') ? this.#source(columns) : this.#values(columns);
    const conflicts = tokens.tookWords('ON')
      ? this.#onConflict()
      : ({ onConflict: 'fail', target: 'key' } as const);
    return { kind: 'insert', keyspace, ...given, ...conflicts, returning: this.#returning(true) };
  }

  #values(columns: InsertSource['columns']): Pick<InsertStatement<Syntax>, 'rows'> {
    const tokens = this.#tokens;
    if (!tokens.tookWords('VALUES')) tokens.unexpected('VALUES or SELECT');
    return { rows: tokens.list(() => this.#insertedRow(columns)) };
  }

  #source(columns: InsertSource['columns']): Pick<InsertStatement<Syntax>, 'rows' | 'source'> {
    const tokens = this.#tokens;
    const { at } = tokens.peek();
    const isEnd = (): boolean =>
      tokens.isSymbol(';') ||
      tokens.isWord('RETURNING') ||
      (tokens.isWord('ON') && tokens.isWord('CONFLICT', 1) && !tokens.isSymbol('.', 2));
    // After a dot or AS, a keyword is a name.
    for (let isName = false; tokens.peek().kind !== 'end' && (isName || !isEnd()); tokens.take())
      isName = tokens.isSymbol('.') || tokens.isWord('AS');
    const query = this.#shared.query(at, tokens.peek().at);
    const { length } = listColumnNames(query.statement);
    if (length !== columns.length)
      tokens.fail(at, `SELECT has ${length} values for ${columns.length} columns`);
    return { rows: [], source: { at, query, columns } };
  }

  #insertedColumns(): InsertSource['columns'] {
    const tokens = this.#tokens;
    const { at } = tokens.peek();
    if (!tokens.tookSymbol('('))
      tokens.unexpected('the columns, such as (_key, _value) or (_key, name, age)');
    const fields: JsonPath[] = [];
    const columns = tokens.list(() => {
      const { text } = tokens.peek();
      if ((text !== '_key' && text !== '_expires_at') || !this.#endsColumn(1))
        return this.#target('INSERT', fields, true);
      tokens.take();
      return text;
    });
    tokens.expectSymbol(')');
    const count = (name: string): number => columns.filter((column) => column === name).length;
    if (count('_key') !== 1) tokens.fail(at, 'the columns of INSERT have _key exactly once');
    if (count('_expires_at') > Number(tokens.isWord('SELECT')))
      tokens.fail(at, 'only INSERT … SELECT has the column _expires_at, and only once');
    return columns;
  }

  #endsColumn(ahead: number): boolean {
    return this.#tokens.isSymbol(',', ahead) || this.#tokens.isSymbol(')', ahead);
  }

  #insertedRow(columns: InsertSource['columns']): InsertedRow<Syntax> {
    const tokens = this.#tokens;
    const { at } = tokens.peek();
    tokens.expectSymbol('(');
    const values = tokens.list(() => this.#expressions.assigned());
    tokens.expectSymbol(')');
    if (values.length !== columns.length)
      tokens.fail(at, `a row has ${values.length} values for ${columns.length} columns`);
    return {
      key: values[columns.indexOf('_key')],
      assignments: columns.flatMap((path, i) =>
        typeof path === 'string' ? [] : [{ path, value: values[i] }],
      ),
    };
  }

  #onConflict(): Pick<InsertStatement<Syntax>, 'onConflict' | 'target'> {
    const tokens = this.#tokens;
    tokens.expectWord('CONFLICT');
    if (tokens.isWord('ON') && tokens.isWord('CONSTRAINT', 1))
      tokens.fail(tokens.peek().at, 'name the fields of the unique index, such as ON CONFLICT (email)');
    const target = tokens.isSymbol('(') ? this.#conflictTarget() : undefined;
    tokens.expectWord('DO');
    if (tokens.tookWords('NOTHING')) return { onConflict: 'skip', target: target ?? 'any' };
    if (!tokens.tookWords('UPDATE')) tokens.unexpected('NOTHING or UPDATE');
    this.#expressions.scope.setExcluded(typeof target === 'object');
    const changes = this.#fieldChanges(true);
    const where = tokens.tookWords('WHERE') ? this.#expressions.expression() : undefined;
    return { onConflict: { ...changes, where }, target: target ?? 'key' };
  }

  #conflictTarget(): 'key' | UniqueTarget<Syntax> {
    const tokens = this.#tokens;
    tokens.expectSymbol('(');
    const { at } = tokens.peek();
    const fields = tokens.list(() => this.#expressions.expression());
    tokens.expectSymbol(')');
    const where = tokens.tookWords('WHERE') ? this.#expressions.expression() : undefined;
    // All rows have a key, so it meets any condition.
    return fields.every((field) => field.kind === 'column' && field.name === '_key')
      ? 'key'
      : { at, fields, where };
  }

  /** @param mayReplace whether `SET _value = …` is allowed */
  #fieldChanges(mayReplace: boolean): Pick<UpdateStatement<Syntax>, 'assignments' | 'removals'> {
    const tokens = this.#tokens;
    const changed: JsonPath[] = [];
    if (!tokens.isWord('SET') && !tokens.isWord('REMOVE')) tokens.unexpected('SET or REMOVE');
    const assignments = tokens.tookWords('SET')
      ? tokens.list(() => this.#assignment(this.#target('SET', changed, mayReplace)))
      : [];
    const removals = tokens.tookWords('REMOVE')
      ? tokens.list(() => this.#target('REMOVE', changed, false))
      : [];
    return { assignments, removals };
  }

  /** Parses a field that the statement writes, and adds it to `changed`. @param mayBeWhole whether it can be `_value` */
  #target(clause: 'INSERT' | 'SET' | 'REMOVE', changed: JsonPath[], mayBeWhole: boolean): JsonPath {
    const tokens = this.#tokens;
    const { at, text } = tokens.peek();
    const isWhole = mayBeWhole && text === '_value' && (this.#endsColumn(1) || tokens.isSymbol('=', 1));
    if (isWhole) tokens.take();
    const path = isWhole ? [] : this.#expressions.scope.target(clause);
    const earlier = changed.find((other) => overlap(other, path));
    if (earlier !== undefined) {
      const [first, second] = [formatPath(earlier) || '_value', formatPath(path) || '_value'];
      const both = `both ${first} and ${second}, and one contains the other`;
      const subject = clause === 'REMOVE' ? 'the statement' : clause;
      tokens.fail(at, `${subject} has ${first === second ? `${first} twice` : both}`);
    }
    if (changed.push(path) > FIELDS_MAX) tokens.fail(at, `a statement changes at most ${FIELDS_MAX} fields`);
    if (clause === 'REMOVE' && typeof path.at(-1) === 'number')
      tokens.fail(at, 'REMOVE takes members of objects; ARRAY_REMOVE(array, value) removes elements');
    return path;
  }

  #assignment(path: JsonPath): Assignment<Syntax> {
    const tokens = this.#tokens;
    tokens.expectSymbol('=');
    // `SET a = 1 AND b = 2` is valid SQL, which assigns a truth value to `a`. Nearly always, a comma was meant.
    const start = tokens.position;
    const value = this.#expressions.assigned();
    if (joinsEqualityByAnd(tokens.since(start))) {
      const reason =
        'assignments are separated by commas, not by AND; to assign a condition, put it in parentheses';
      tokens.fail(tokens.since(start)[0].at, reason);
    }
    return { path, value };
  }
}

/** Whether one path begins with the other. */
function overlap(a: JsonPath, b: JsonPath): boolean {
  return a.every((step, i) => i >= b.length || step === b[i]);
}

/** Whether the tokens of a value have an `=` after an `AND`, outside of brackets and of what `END` closes. */
function joinsEqualityByAnd(written: readonly Token[]): boolean {
  let [depth, hasAnd] = [0, false];
  for (const [i, { kind, text }] of written.entries()) {
    // A member can have the name of a keyword.
    const isKeyword = kind === 'word' && (i === 0 || written[i - 1].text !== '.');
    const token = kind === 'symbol' ? text : isKeyword ? text.toUpperCase() : '';
    if (['(', '[', '{', 'CASE', 'SATISFIES'].includes(token)) depth++;
    else if ([')', ']', '}', 'END'].includes(token)) depth = Math.max(0, depth - 1);
    else if (depth > 0) continue;
    else if (token === 'AND') hasAnd = true;
    else if (hasAnd && token === '=') return true;
  }
  return false;
}
