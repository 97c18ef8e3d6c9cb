import {
  type AggregateName,
  type ArithmeticOperator,
  type ComparisonOperator,
  type Value,
  valueOfJson,
} from '@holdfast/expression';
import { quoteName } from '@holdfast/index';
import type { Subquery, Syntax, WrittenType } from './ast.ts';
import { listColumnNames } from './column-names.ts';
import { CAST_TYPES, FUNCTION_NAMES, OTHER_FUNCTIONS } from './dialects.ts';
import { Scope } from './scope.ts';
import type { TokenStream } from './token-stream.ts';

const AGGREGATES: ReadonlySet<string> = new Set<AggregateName>(['COUNT', 'SUM', 'AVG', 'MIN', 'MAX']);
const COMPARISONS: ReadonlySet<string> = new Set(['=', '<>', '!=', '<', '<=', '>', '>=']);
/** Most items in the list of `IN (…)`. */
const ITEMS_MAX = 1000;
/**
 * Most values of a row such as `(a, b)`.
 *
 * Each one nests the comparison of those after it.
 */
const ROW_VALUES_MAX = 16;
/**
 * Most arithmetic operators and `||` in a statement.
 *
 * Each one nests the expressions before it.
 */
const OPERATORS_MAX = 500;
/** Most subqueries of a statement, including nested ones. */
const SUBQUERIES_MAX = 64;
/** The units that can follow the number of an interval, as in `INTERVAL '3' DAY`. */
const INTERVAL_FIELDS = ['SECOND', 'MINUTE', 'HOUR', 'DAY', 'WEEK', 'MONTH', 'YEAR'];

/**
 * Parses expressions. Operators from the lowest to the highest precedence: OR, AND, NOT, comparisons, `+ - ||`,
 * `* / %`, `AT TIME ZONE`, signs, `::`.
 */
export class ExpressionParser {
  scope: Scope;
  /** Parses what follows `SELECT` in a scope of its own. Set where the statement can have subqueries. */
  parseSubquery: (() => Pick<Subquery, 'statement' | 'subqueries'>) | undefined;
  /** Those of the current SELECT so far. */
  subqueries: Subquery[] = [];
  /** Their number in the current SELECT so far. */
  aggregates = 0;
  /** The numbers of the parameters so far. */
  readonly parameters: Set<number> = new Set();
  readonly #tokens: TokenStream;
  #subqueryCount = 0;
  #operators = 0;

  constructor(tokens: TokenStream) {
    this.#tokens = tokens;
    this.scope = new Scope(tokens);
  }

  expression(): Syntax {
    return this.#logical('or', () => this.#logical('and', () => this.#not()));
  }

  /** A value that is written into a document. A number that stands alone keeps its spelling, such as `1.10`. */
  assigned(): Syntax {
    const start = this.#tokens.position;
    const operand = this.expression();
    const tokens = this.#tokens.since(start);
    // A sign and a number.
    return tokens.length <= 2 ? { kind: 'spelled', at: operand.at, operand, tokens } : operand;
  }

  #logical(kind: 'and' | 'or', part: () => Syntax): Syntax {
    const { at } = this.#tokens.peek();
    const operands = [part()];
    while (this.#tokens.tookWords(kind === 'and' ? 'AND' : 'OR')) operands.push(part());
    return operands.length === 1 ? operands[0] : { kind, at, operands };
  }

  #not(): Syntax {
    const { at } = this.#tokens.peek();
    if (!this.#tokens.tookWords('NOT')) return this.#predicate();
    return { kind: 'not', at, operand: this.#tokens.nested(() => this.#not()) };
  }

  #predicate(): Syntax {
    const tokens = this.#tokens;
    const left = this.#sum();
    const { kind, text, at } = tokens.peek();
    if (kind === 'symbol' && COMPARISONS.has(text)) {
      tokens.take();
      if (tokens.isSymbol('=')) tokens.fail(tokens.peek().at, 'equality is written with one =');
      const operator = (text === '!=' ? '<>' : text) as ComparisonOperator;
      const isQuantified =
        tokens.isSymbol('(', 1) && ['ANY', 'SOME', 'ALL'].some((word) => tokens.isWord(word));
      if (isQuantified) return this.#comparisonWithElements(operator, at, left);
      return { kind: 'comparison', at, operator, left, right: this.#compared(left) };
    }
    if (kind !== 'word') return left;
    const isTest = tokens.tookWords('IS');
    const isNegated = tokens.isWord('NOT') && (isTest || !tokens.isWord('NULL', 1));
    if (isNegated) tokens.take();
    const predicate = isTest ? this.#isNull(left, at) : this.#search(left, at);
    if (predicate === undefined) return isNegated ? tokens.unexpected('IN, BETWEEN, LIKE or ILIKE') : left;
    return isNegated ? { kind: 'not', at, operand: predicate } : predicate;
  }

  #isNull(operand: Syntax, at: number): Syntax {
    const missing = this.#tokens.tookWords('MISSING');
    if (!missing && !this.#tokens.tookWords('NULL')) this.#tokens.unexpected('NULL or MISSING');
    return { kind: 'isNull', at, operand, missing };
  }

  #search(operand: Syntax, at: number): Syntax | undefined {
    const tokens = this.#tokens;
    if (tokens.tookWords('IN')) return this.#in(operand, at);
    if (tokens.isWord('LIKE') || tokens.isWord('ILIKE')) return this.#like(operand, at);
    if (!tokens.tookWords('BETWEEN')) return undefined;
    const low = this.#compared(operand);
    tokens.expectWord('AND');
    return { kind: 'between', at, operand, low, high: this.#compared(operand) };
  }

  /** `x = ANY(array)` and `x > ALL(array)`, as in PostgreSQL. */
  #comparisonWithElements(operator: ComparisonOperator, at: number, left: Syntax): Syntax {
    const word = this.#tokens.take().text.toUpperCase();
    const isEvery = word === 'ALL';
    const hasSubquery = this.#isSubquery();
    if (hasSubquery && operator === (isEvery ? '<>' : '=')) {
      const search = this.#in(left, at);
      return isEvery ? { kind: 'not', at, operand: search } : search;
    }
    const array = hasSubquery ? this.#subquery('values') : this.operand();
    return {
      kind: 'quantifiedComparison',
      at,
      operator,
      left,
      word,
      array,
      variable: this.scope.nextVariable,
    };
  }

  /** `ANY item IN items SATISFIES … END`, as in SQL++. */
  #quantifier(at: number): Syntax {
    const tokens = this.#tokens;
    const word = tokens.take().text.toUpperCase();
    const name = this.scope.newName('a name for the element');
    tokens.expectWord('IN');
    const array = this.operand();
    tokens.expectWord('SATISFIES');
    const variable = this.scope.nextVariable;
    const condition = this.scope.withVariable(name, () => this.expression());
    tokens.expectWord('END');
    return { kind: 'quantifier', at, word, variable, name, array, condition };
  }

  #in(operand: Syntax, at: number): Syntax {
    const tokens = this.#tokens;
    if (this.#isSubquery()) return { kind: 'element', at, operand, array: this.#subquery('values') };
    if (!tokens.tookSymbol('(')) return { kind: 'element', at, operand, array: this.operand() };
    const items = tokens.nested(() => tokens.list(() => this.#compared(operand)));
    if (items.length > ITEMS_MAX) tokens.fail(at, `IN has ${items.length} items, the limit is ${ITEMS_MAX}`);
    tokens.expectSymbol(')');
    if (operand.kind !== 'row') return { kind: 'in', at, operand, items };
    const operands = items.map((right): Syntax => {
      if (right.kind !== 'row') tokens.fail(right.at, 'a row is searched in a list of rows');
      return { kind: 'comparison', at, operator: '=', left: operand, right };
    });
    return { kind: 'or', at, operands };
  }

  #like(operand: Syntax, at: number): Syntax {
    const tokens = this.#tokens;
    const ignoresCase = tokens.take().text.toUpperCase() === 'ILIKE';
    const pattern = this.#compared(operand);
    const escape = tokens.tookWords('ESCAPE') ? this.operand() : constant(at, '\\');
    return { kind: 'like', at, operand, pattern, escape, ignoresCase };
  }

  #sum(): Syntax {
    return this.#arithmetic(['+', '-', '||'], () => this.#arithmetic(['*', '/', '%'], () => this.#zoned()));
  }

  #zoned(): Syntax {
    const tokens = this.#tokens;
    let time = this.operand();
    while (tokens.isWord('AT') && tokens.isWord('TIME', 1) && tokens.isWord('ZONE', 2)) {
      this.#takeOperator();
      tokens.position += 2;
      time = { kind: 'call', at: time.at, name: 'TIMEZONE', operands: [time, this.operand()] };
    }
    return time;
  }

  #arithmetic(operators: readonly ArithmeticOperator[], part: () => Syntax): Syntax {
    let left = part();
    for (;;) {
      const { at } = this.#tokens.peek();
      const operator = operators.find((symbol) => this.#tokens.isSymbol(symbol));
      if (operator === undefined) return left;
      this.#takeOperator();
      left = { kind: 'arithmetic', at, operator, left, right: part() };
    }
  }

  #takeOperator(): void {
    const { at } = this.#tokens.take();
    if (++this.#operators > OPERATORS_MAX)
      this.#tokens.fail(at, `a statement calculates with at most ${OPERATORS_MAX} operators`);
  }

  /** A value with its signs and casts, and without other operators. */
  operand(): Syntax {
    const tokens = this.#tokens;
    const { at } = tokens.peek();
    if (tokens.tookSymbol('+')) return tokens.nested(() => this.operand());
    if (tokens.tookSymbol('-')) return { kind: 'negate', at, operand: tokens.nested(() => this.operand()) };
    let operand = this.#primary();
    while (tokens.isSymbol('::')) {
      this.#takeOperator();
      operand = { kind: 'cast', at, operand, target: this.#type() };
    }
    return operand;
  }

  #primary(): Syntax {
    const tokens = this.#tokens;
    const { kind, text, at } = tokens.peek();
    switch (kind) {
      case 'number':
        return constant(at, valueOfJson(tokens.take().text));
      case 'string':
        return constant(at, tokens.take().text);
      case 'parameter':
        tokens.take();
        this.parameters.add(Number(text));
        return { kind: 'parameter', at, number: Number(text) };
      case 'symbol':
        if (this.#isSubquery()) return this.#subquery('value');
        if (tokens.tookSymbol('(')) return this.#parenthesized(at);
        if (tokens.tookSymbol('['))
          return { kind: 'call', at, name: 'JSON_ARRAY', operands: this.#expressionsUntil(']') };
        if (!tokens.tookSymbol('{')) return tokens.unexpected('a value');
        return this.#object(at);
      case 'word':
        return this.#word(text.toUpperCase(), at);
      case 'name':
        return this.scope.field();
      default:
        return tokens.unexpected('a value');
    }
  }

  #word(word: string, at: number): Syntax {
    const tokens = this.#tokens;
    if (word === 'SELECT') tokens.fail(at, 'a subquery needs parentheses of its own');
    if (word === 'EXISTS' && tokens.isSymbol('(', 1) && tokens.tookWords(word))
      return this.#subquery('exists');
    if (word === 'TRUE' || word === 'FALSE' || word === 'NULL' || word === 'CURRENT_TIMESTAMP') {
      tokens.take();
      if (word === 'CURRENT_TIMESTAMP') return { kind: 'call', at, name: 'NOW', operands: [] };
      return constant(at, word === 'NULL' ? null : word === 'TRUE');
    }
    if (word === 'CASE' && this.#isCase()) return tokens.nested(() => this.#case(at));
    if (tokens.isSymbol('(', 1)) return this.#call(word, at);
    if (this.#isTypedConstant(word)) return this.#typedConstant(at);
    // A field can have these names, and `any NOT IN …` is a condition on it.
    const isQuantifier = (word === 'ANY' || word === 'SOME' || word === 'EVERY') && tokens.isWord('IN', 2);
    if (isQuantifier && tokens.peek(1).kind !== 'symbol' && !tokens.isWord('NOT', 1))
      return tokens.nested(() => this.#quantifier(at));
    // As a path, `ARRAY[1]` would silently be an element of a field.
    if (tokens.peek().text === 'ARRAY' && tokens.isSymbol('[', 1)) {
      tokens.take();
      return this.#primary();
    }
    return this.scope.field();
  }

  /** `INTERVAL '1 day'` or `DATE '2026-03-01'`. No constant can follow a field with such a name. */
  #isTypedConstant(word: string): boolean {
    return (
      ['INTERVAL', 'DATE', 'TIMESTAMP', 'TIMESTAMPTZ'].includes(word) &&
      (['string', 'number', 'parameter'].includes(this.#tokens.peek(1).kind) ||
        (word === 'TIMESTAMP' && this.#tokens.isWord('WITH', 1)))
    );
  }

  #typedConstant(at: number): Syntax {
    const target = this.#type();
    const operand = this.#primary();
    const isUnit = (word: string): boolean =>
      this.#tokens.tookWords(word) || this.#tokens.tookWords(`${word}S`);
    const unit = target === 'INTERVAL' ? INTERVAL_FIELDS.find(isUnit) : undefined;
    if (unit === undefined) return { kind: 'cast', at, operand, target };
    const left: Syntax = { kind: 'cast', at, operand, target: 'TEXT' };
    return {
      kind: 'cast',
      at,
      target,
      operand: { kind: 'arithmetic', at, operator: '||', left, right: constant(at, ` ${unit}`) },
    };
  }

  #isSubquery(): boolean {
    return this.#tokens.isSymbol('(') && this.#tokens.isWord('SELECT', 1);
  }

  #subquery(use: Subquery['use']): Subquery {
    const tokens = this.#tokens;
    const parse = this.parseSubquery ?? tokens.fail(tokens.peek().at, 'only a SELECT can have subqueries');
    tokens.expectSymbol('(');
    const { at } = tokens.peek();
    tokens.expectWord('SELECT');
    if (++this.#subqueryCount > SUBQUERIES_MAX)
      tokens.fail(at, `a statement has at most ${SUBQUERIES_MAX} subqueries`);
    const subquery: Subquery = { kind: 'subquery', at, use, ...tokens.nested(parse) };
    const { length } = listColumnNames(subquery.statement);
    if (use !== 'exists' && length !== 1)
      tokens.fail(at, `a subquery has one column, and this one has ${length}`);
    tokens.expectSymbol(')');
    this.subqueries.push(subquery);
    return subquery;
  }

  /** False when the word is probably meant as a field, which gets a better message. */
  #isCase(): boolean {
    const { kind, text } = this.#tokens.peek(1);
    return kind === 'symbol' ? '(+-[{'.includes(text) : kind !== 'end' && !this.#tokens.isWord('FROM', 1);
  }

  #expressionsUntil(close: string): readonly Syntax[] {
    return this.#tokens.listUntil(close, () => this.expression());
  }

  #parenthesized(at: number): Syntax {
    if (this.#tokens.isSymbol(')')) this.#tokens.unexpected('a value');
    const values = this.#expressionsUntil(')');
    if (values.length === 1) return values[0];
    if (values.length > ROW_VALUES_MAX) this.#tokens.fail(at, `a row has at most ${ROW_VALUES_MAX} values`);
    return { kind: 'row', at, operands: values };
  }

  /** `{'name': value, …}`. As in JavaScript, a name without quotes is that name, and not a field. */
  #object(at: number): Syntax {
    const tokens = this.#tokens;
    const names = new Set<string>();
    const members = tokens.listUntil('}', () => {
      const { kind, at: nameAt } = tokens.peek();
      const name = kind === 'string' ? tokens.take().text : tokens.name('the name of a member');
      if (names.has(name)) tokens.fail(nameAt, `two members have the name ${name}`);
      names.add(name);
      tokens.expectSymbol(':');
      return [constant(nameAt, name), this.expression()];
    });
    return { kind: 'call', at, name: 'JSON_OBJECT', operands: members.flat() };
  }

  #case(at: number): Syntax {
    const tokens = this.#tokens;

    tokens.take();
    const subject = tokens.isWord('WHEN') ? undefined : this.expression();
    const operands: Syntax[] = [];

    tokens.expectWord('WHEN');
    do {
      operands.push(
        subject === undefined
          ? this.expression()
          : { kind: 'comparison', at, operator: '=', left: subject, right: this.#compared(subject) },
      );
      tokens.expectWord('THEN');
      operands.push(this.expression());
    } while (tokens.tookWords('WHEN'));
    if (tokens.tookWords('ELSE')) operands.push(this.expression());
    if (!tokens.tookWords('END')) tokens.unexpected('WHEN, ELSE or END');
    return { kind: 'case', at, operands };
  }

  #call(name: string, at: number): Syntax {
    const tokens = this.#tokens;
    tokens.position += 2;
    if (AGGREGATES.has(name))
      return tokens.nested(() => this.scope.inAggregate(() => this.#aggregate(name as AggregateName, at)));
    if (name === 'CAST') return tokens.nested(() => this.#cast(at));
    if (name === 'EXTRACT') return tokens.nested(() => this.#extract(at));
    const operands = this.#expressionsUntil(')');
    if (FUNCTION_NAMES.includes(name)) return { kind: 'call', at, name, operands };
    const hint = OTHER_FUNCTIONS.get(name);
    if (hint !== undefined) tokens.fail(at, `there is no function ${name}: ${hint}`);
    const known = [...AGGREGATES, ...FUNCTION_NAMES].sort().join(', ');
    return tokens.fail(at, `there is no function ${name}; there are ${known}`);
  }

  #extract(at: number): Syntax {
    const tokens = this.#tokens;
    const { kind, text, at: fieldAt } = tokens.peek();
    if (kind !== 'word' && kind !== 'string') tokens.unexpected('a field such as HOUR');
    tokens.take();
    tokens.expectWord('FROM');
    const operands = [constant(fieldAt, text), this.expression()];
    tokens.expectSymbol(')');
    return { kind: 'call', at, name: 'EXTRACT', operands };
  }

  #cast(at: number): Syntax {
    const tokens = this.#tokens;
    const operand = this.expression();
    tokens.expectWord('AS');
    const target = this.#type();
    tokens.expectSymbol(')');
    return { kind: 'cast', at, operand, target };
  }

  #type(): WrittenType {
    const tokens = this.#tokens;
    if (tokens.tookWords('TIMESTAMP', 'WITH', 'TIME', 'ZONE')) return 'TIMESTAMPTZ';
    const { kind, text } = tokens.peek();
    const type = kind === 'word' ? CAST_TYPES.get(text.toUpperCase()) : undefined;
    if (type === undefined)
      return tokens.unexpected('INTEGER, NUMERIC, DOUBLE, TEXT, BOOLEAN, TIMESTAMPTZ, DATE or INTERVAL');
    if (!tokens.tookWords('DOUBLE', 'PRECISION')) tokens.take();
    if (tokens.isSymbol('('))
      tokens.fail(tokens.peek().at, 'a type has no length or precision: use ROUND or SUBSTRING');
    return type;
  }

  #aggregate(name: AggregateName, at: number): Syntax {
    const tokens = this.#tokens;
    this.aggregates++;
    const countsRows = name === 'COUNT' && tokens.tookSymbol('*');
    const distinct = !countsRows && !tokens.tookWords('ALL') && tokens.tookWords('DISTINCT');
    let filter: Syntax | undefined;
    const operand = countsRows ? undefined : this.expression();
    tokens.expectSymbol(')');
    if (tokens.isSymbol('(', 1) && tokens.tookWords('FILTER')) {
      tokens.take();
      tokens.expectWord('WHERE');
      filter = this.expression();
      tokens.expectSymbol(')');
    }
    return { kind: 'aggregate', at, name, distinct, operand, filter };
  }

  /** The right side of a comparison. @throws QueryError for a quoted name, which is probably meant as a string */
  #compared(operand: Syntax): Syntax {
    const tokens = this.#tokens;
    const { kind, text, at } = tokens.peek();
    const isPath = tokens.isSymbol('.', 1) || tokens.isSymbol('[', 1);
    if (kind === 'name' && !isPath && operand.kind !== 'literal' && operand.kind !== 'parameter') {
      const string = `'${text.replaceAll("'", "''")}'`;
      tokens.fail(
        at,
        `a string has single quotes: ${string}; for the field of that name: _value.${quoteName(text)}`,
      );
    }
    return this.#sum();
  }
}

function constant(at: number, value: Value): Syntax {
  return { kind: 'literal', at, value };
}
