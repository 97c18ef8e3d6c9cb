import { quoteName } from '@holdfast/index';
import { negate } from '../value/decimal.ts';
import { isArray, listElements } from '../value/elements.ts';
import { FUNCTIONS } from '../value/functions.ts';
import { MOMENTS } from '../value/time-functions.ts';
import { isNumeric, JsonText, type Value, valueOfJson } from '../value/value.ts';
import { WorkBudget } from '../value/work-budget.ts';
import {
  type AggregateName,
  type ArithmeticOperator,
  COLUMNS,
  type ComparisonOperator,
  type Expression,
  type Subquery,
} from './ast.ts';
import { CAST_TYPES, OTHER_FUNCTIONS } from './dialects.ts';
import { ExpressionBuilder, isConstant, literal, timeLiteral } from './expression-builder.ts';
import { Scope } from './scope.ts';
import type { Subqueries, SubqueryResult } from './subqueries.ts';
import type { TokenStream } from './token-stream.ts';

const AGGREGATES: ReadonlySet<string> = new Set<AggregateName>(['COUNT', 'SUM', 'AVG', 'MIN', 'MAX']);
const COMPARISONS: ReadonlySet<string> = new Set(['=', '<>', '!=', '<', '<=', '>', '>=']);
const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d{1,3})?$/;
/** Most items in the list of `IN (…)`. */
const ITEMS_MAX = 1000;
/** Most values of a row such as `(a, b)`: each one nests the comparison of those after it. */
const ROW_VALUES_MAX = 16;
/** Maximum number of arithmetic operators and `||` in a statement: each one nests the expressions before it. */
const OPERATORS_MAX = 500;
/** Maximum length of all parameters, in characters. Each use in the statement counts, because it is compiled separately. */
const INSERTED_CHARS_MAX = 4 * 1024 * 1024;

/** The values that a statement needs besides its text. */
export interface Bindings {
  /** Values of `$1`, `$2` … */
  readonly parameters: readonly Value[];
  /** Their JSON, whose spelling of a number an assignment keeps. */
  readonly parameterTexts?: readonly string[] | undefined;
  /** The time for all time functions of the statement, milliseconds since 1970. */
  readonly nowMs: number;
  /** Once the subqueries have run: for each one, the array of its values, which for EXISTS is `[true]` or `[false]`. For `INSERT … SELECT`: one array, of the keys. */
  readonly subqueries?: readonly Value[] | undefined;
}

/**
 * Parses expressions. Operators from the lowest to the highest precedence: OR, AND, NOT, comparisons, `+ - ||`,
 * `* / %`, signs.
 */
export class ExpressionParser {
  scope: Scope;
  /** Set where the statement can have subqueries. */
  subqueries: Subqueries | undefined;
  readonly build: ExpressionBuilder;
  readonly #tokens: TokenStream;
  readonly #givens: Bindings;
  readonly #usedParameters = new Set<number>();
  /** The values of each `(a, b)` that no comparison has taken yet, by the expression that stands for it. */
  readonly #rows = new Map<Expression, readonly Expression[]>();
  #insertedChars = 0;
  #operators = 0;

  constructor(tokens: TokenStream, givens: Bindings) {
    this.#tokens = tokens;
    this.#givens = givens;
    this.scope = new Scope(tokens);
    this.build = new ExpressionBuilder(tokens);
  }

  expression(): Expression {
    return this.#logical('or', () => this.#logical('and', () => this.#not()));
  }

  /** A value that is written into a document. A number that stands alone keeps its spelling, such as `1.10`. */
  assigned(): Expression {
    const start = this.#tokens.position;
    const expression = this.expression();
    if (expression.kind !== 'literal' || !isNumeric(expression.value)) return expression;
    const text = this.#tokens
      .since(start)
      .map((token) =>
        token.kind === 'parameter'
          ? (this.#givens.parameterTexts?.[Number(token.text) - 1] ?? '?')
          : token.text,
      )
      .join('')
      .trim();
    return JSON_NUMBER.test(text) ? literal(expression.at, new JsonText(text)) : expression;
  }

  /** A condition of WHERE or HAVING. */
  condition(): Expression {
    return this.build.truth(this.expression());
  }

  /** A literal or parameter. */
  constant(expected: string): { readonly value: Value; readonly at: number } {
    const { at } = this.#tokens.peek();
    const expression = this.#unary();
    if (expression.kind !== 'literal')
      this.#tokens.fail(at, `expected ${expected}: a literal or a parameter`);
    return { value: expression.value, at };
  }

  /** Passes over a token of the query of an INSERT, and notes what it uses. */
  skipToken(): void {
    const { kind, text } = this.#tokens.take();
    if (kind === 'parameter') this.#usedParameters.add(Number(text));
    const column = COLUMNS.find((name) => name === text);
    if (column !== undefined && kind !== 'string') this.scope.rowColumns.add(column);
  }

  /** The keys that the query of an INSERT has returned; none before it has run. */
  listInsertedKeys(at: number): readonly Expression[] {
    const keys = this.#givens.subqueries?.at(0);
    if (!isArray(keys)) return [];
    return listElements(keys, new WorkBudget('parsing the statement')).map((key) => literal(at, key));
  }

  /** Called at the end of the statement. @returns the number of the first parameter that it does not use, if any */
  finish(): number | undefined {
    for (const { at } of this.#rows.keys())
      this.#tokens.fail(at, 'a row such as (a, b) can only be compared with another row; an array is [a, b]');
    this.build.finish();
    const index = this.#givens.parameters.findIndex((_, i) => !this.#usedParameters.has(i + 1));
    return index < 0 ? undefined : index + 1;
  }

  #logical(kind: 'and' | 'or', part: () => Expression): Expression {
    const { at } = this.#tokens.peek();
    const mark = this.build.mark();
    const operands = [part()];
    while (this.#tokens.tookWords(kind === 'and' ? 'AND' : 'OR')) operands.push(part());
    return operands.length === 1 ? operands[0] : this.build.logical(kind, at, operands, mark);
  }

  #not(): Expression {
    const { at } = this.#tokens.peek();
    if (!this.#tokens.tookWords('NOT')) return this.#predicate();
    return this.build.not(
      at,
      this.#tokens.nested(() => this.#not()),
    );
  }

  #predicate(): Expression {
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
      return this.#comparison(operator, at, left, this.#compared(left));
    }
    if (kind !== 'word') return left;
    const isTest = tokens.tookWords('IS');
    const isNegated = tokens.isWord('NOT') && (isTest || !tokens.isWord('NULL', 1));
    if (isNegated) tokens.take();
    const predicate = isTest ? this.#isNull(left, at) : this.#search(left, at);
    if (predicate === undefined) return isNegated ? tokens.unexpected('IN, BETWEEN, LIKE or ILIKE') : left;
    return isNegated ? this.build.not(predicate.at, predicate) : predicate;
  }

  #isNull(operand: Expression, at: number): Expression {
    const missing = this.#tokens.tookWords('MISSING');
    if (!missing && !this.#tokens.tookWords('NULL')) this.#tokens.unexpected('NULL or MISSING');
    return this.build.isNull(at, operand, missing);
  }

  #search(operand: Expression, at: number): Expression | undefined {
    const tokens = this.#tokens;
    if (tokens.tookWords('IN')) return this.#in(operand, at);
    if (tokens.isWord('LIKE') || tokens.isWord('ILIKE')) return this.#like(operand, at);
    if (!tokens.tookWords('BETWEEN')) return undefined;
    const low = this.#compared(operand);
    tokens.expectWord('AND');
    return this.build.between(at, operand, low, this.#compared(operand));
  }

  #comparison(operator: ComparisonOperator, at: number, left: Expression, right: Expression): Expression {
    const [leftRow, rightRow] = [this.#rows.get(left), this.#rows.get(right)];
    if (leftRow === undefined || rightRow === undefined)
      return this.build.comparison(operator, at, left, right);
    this.#rows.delete(left);
    this.#rows.delete(right);
    return this.build.rowComparison(operator, at, leftRow, rightRow);
  }

  /** `x = ANY(array)` and `x > ALL(array)`, as in PostgreSQL. */
  #comparisonWithElements(operator: ComparisonOperator, at: number, left: Expression): Expression {
    const word = this.#tokens.take().text.toUpperCase();
    const isEvery = word === 'ALL';
    const hasSubquery = this.#isSubquery();
    if (hasSubquery && operator === (isEvery ? '<>' : '=')) {
      const search = this.#in(left, at);
      return isEvery ? this.build.not(at, search) : search;
    }
    const array = hasSubquery
      ? this.build.subqueryArray(at, this.#subquery('values'))
      : this.build.array(word, this.#unary());
    // IN ignores null elements, and is NULL for a NULL operand even without elements. Other constant arrays make no difference.
    const isList = array.kind === 'literal' && isArray(array.value) && !/^\[\s*\]/.test(array.value.text);
    if (isList && operator === '=' && !isEvery) return this.build.inArray(at, left, array);
    if (isList && operator === '<>' && isEvery)
      return this.build.not(at, this.build.inArray(at, left, array));
    return this.build.quantifiedComparison(operator, left, array, {
      at,
      isEvery,
      variable: this.scope.nextVariable,
    });
  }

  /** `ANY item IN items SATISFIES … END`, as in SQL++. */
  #quantifier(at: number): Expression {
    const tokens = this.#tokens;
    const word = tokens.take().text.toUpperCase();
    const name = this.scope.newName('a name for the element');
    tokens.expectWord('IN');
    const array = this.build.array(word, this.#unary());
    tokens.expectWord('SATISFIES');
    const variable = this.scope.nextVariable;
    const condition = this.scope.withVariable(name, array, () => this.condition());
    tokens.expectWord('END');
    return { kind: 'quantifier', at, isEvery: word === 'EVERY', variable, name, array, condition };
  }

  #in(operand: Expression, at: number): Expression {
    const tokens = this.#tokens;
    if (this.#isSubquery()) return this.build.inSubquery(at, operand, this.#subquery('values'));
    if (!tokens.tookSymbol('(')) return this.build.inArray(at, operand, this.#unary());
    const items = tokens.nested(() => tokens.list(() => this.#compared(operand)));
    if (items.length > ITEMS_MAX) tokens.fail(at, `IN has ${items.length} items, the limit is ${ITEMS_MAX}`);
    tokens.expectSymbol(')');
    const row = this.#rows.get(operand);
    if (row === undefined) return this.build.inList(at, operand, items);
    const operands = items.map((item) => {
      this.#rows.set(operand, row);
      if (!this.#rows.has(item)) tokens.fail(item.at, 'a row is searched in a list of rows');
      return this.#comparison('=', at, operand, item);
    });
    return { kind: 'or', at, operands };
  }

  #like(operand: Expression, at: number): Expression {
    const tokens = this.#tokens;
    const ignoresCase = tokens.take().text.toUpperCase() === 'ILIKE';
    const pattern = this.#compared(operand);
    let escape = '\\';
    if (tokens.tookWords('ESCAPE')) {
      const { value, at: escapeAt } = this.constant('one character');
      if (typeof value !== 'string' || value.length > 2 || Array.from(value).length !== 1)
        return tokens.fail(escapeAt, 'ESCAPE takes one character');
      if (ignoresCase && value.toLowerCase() !== value.toUpperCase())
        tokens.fail(escapeAt, 'the ESCAPE of ILIKE cannot be a letter');
      escape = value;
    }
    const like = this.build.like(at, operand, pattern, escape);
    const fold = (text: Expression): Expression => this.build.call('CASEFOLD', text.at, [text]);
    return ignoresCase ? this.build.like(at, fold(operand), fold(pattern), escape) : like;
  }

  #sum(): Expression {
    return this.#arithmetic(['+', '-', '||'], () => this.#arithmetic(['*', '/', '%'], () => this.#unary()));
  }

  #arithmetic(operators: readonly ArithmeticOperator[], part: () => Expression): Expression {
    let left = part();
    for (;;) {
      const { at } = this.#tokens.peek();
      const operator = operators.find((symbol) => this.#tokens.isSymbol(symbol));
      if (operator === undefined) return left;
      this.#tokens.take();
      if (++this.#operators > OPERATORS_MAX) {
        this.#tokens.fail(at, `a statement calculates with at most ${OPERATORS_MAX} operators`);
      }
      left = this.build.arithmetic(operator, at, left, part());
    }
  }

  #unary(): Expression {
    const tokens = this.#tokens;
    const { at } = tokens.peek();
    if (tokens.tookSymbol('+')) return tokens.nested(() => this.#unary());
    if (!tokens.tookSymbol('-')) return this.#collated(this.#primary());
    const operand = tokens.nested(() => this.#unary());
    if (operand.kind === 'literal' && isNumeric(operand.value)) return literal(at, negate(operand.value));
    return { kind: 'negate', at, operand };
  }

  #collated(operand: Expression): Expression {
    return this.#tokens.tookWords('COLLATE', 'BINARY') ? this.scope.collate(operand) : operand;
  }

  #primary(): Expression {
    const tokens = this.#tokens;
    const { kind, text, at } = tokens.peek();
    switch (kind) {
      case 'number':
        return literal(at, valueOfJson(tokens.take().text));
      case 'string':
        return literal(at, tokens.take().text);
      case 'parameter':
        tokens.take();
        return literal(at, this.#parameter(Number(text), at));
      case 'symbol':
        if (this.#isSubquery()) return this.build.subqueryValue(at, this.#subquery('value'));
        if (tokens.tookSymbol('(')) return this.#parenthesized(at);
        if (tokens.tookSymbol('[')) return this.build.call('JSON_ARRAY', at, this.#expressionsUntil(']'));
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

  #word(word: string, at: number): Expression {
    const tokens = this.#tokens;
    if (word === 'SELECT') tokens.fail(at, 'a subquery needs parentheses of its own');
    if (word === 'EXISTS' && tokens.isSymbol('(', 1) && tokens.tookWords(word))
      return this.build.subqueryValue(at, this.#subquery('exists'));
    if (word === 'TRUE' || word === 'FALSE' || word === 'NULL' || word === 'CURRENT_TIMESTAMP') {
      tokens.take();
      if (word === 'CURRENT_TIMESTAMP') return timeLiteral(at, MOMENTS['NOW'](this.#givens.nowMs));
      return literal(at, word === 'NULL' ? null : word === 'TRUE');
    }
    if (word === 'CASE' && this.#isCase()) return tokens.nested(() => this.#case(at));
    if (tokens.isSymbol('(', 1)) return this.#call(word, at);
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

  #isSubquery(): boolean {
    return this.#tokens.isSymbol('(') && this.#tokens.isWord('SELECT', 1);
  }

  #subquery(use: Subquery['use']): SubqueryResult {
    if (this.subqueries !== undefined) return this.subqueries.take(use);
    return this.#tokens.fail(this.#tokens.peek().at, 'only a SELECT can have subqueries');
  }

  /** False when the word is probably meant as a field, which gets a better message. */
  #isCase(): boolean {
    const { kind, text } = this.#tokens.peek(1);
    return kind === 'symbol' ? '(+-[{'.includes(text) : kind !== 'end' && !this.#tokens.isWord('FROM', 1);
  }

  #expressionsUntil(close: string): readonly Expression[] {
    return this.#tokens.listUntil(close, () => this.expression());
  }

  #parenthesized(at: number): Expression {
    if (this.#tokens.isSymbol(')')) this.#tokens.unexpected('a value');
    const values = this.#expressionsUntil(')');
    if (values.length === 1) return values[0];
    if (values.length > ROW_VALUES_MAX) this.#tokens.fail(at, `a row has at most ${ROW_VALUES_MAX} values`);
    const row: Expression = { kind: 'call', at, name: 'JSON_ARRAY', operands: values };
    this.#rows.set(row, values);
    return row;
  }

  /** `{'name': value, …}`. As in JavaScript, a name without quotes is that name, and not a field. */
  #object(at: number): Expression {
    const tokens = this.#tokens;
    const names = new Set<string>();
    const members = tokens.listUntil('}', () => {
      const { kind, at: nameAt } = tokens.peek();
      const name = kind === 'string' ? tokens.take().text : tokens.name('the name of a member');
      if (names.has(name)) tokens.fail(nameAt, `two members have the name ${name}`);
      names.add(name);
      tokens.expectSymbol(':');
      return [literal(nameAt, name), this.expression()];
    });
    return this.build.call('JSON_OBJECT', at, members.flat());
  }

  /** Branches that a constant condition rules out are left out, so that they can have a parameter that is null. */
  #case(at: number): Expression {
    const tokens = this.#tokens;
    const { build } = this;
    tokens.take();
    const subject = tokens.isWord('WHEN') ? undefined : this.expression();
    const operands: Expression[] = [];
    let isDecided = false;
    tokens.expectWord('WHEN');
    do {
      const mark = build.mark();
      const condition =
        subject === undefined
          ? this.condition()
          : build.comparison('=', at, subject, this.#compared(subject));
      tokens.expectWord('THEN');
      const result = this.expression();
      if (!(isDecided || isConstant(condition, false)) || !build.discard(mark))
        operands.push(condition, result);
      isDecided ||= isConstant(condition, true);
    } while (tokens.tookWords('WHEN'));
    if (tokens.tookWords('ELSE')) {
      const mark = build.mark();
      const result = this.expression();
      if (!isDecided || !build.discard(mark)) operands.push(result);
    }
    if (!tokens.tookWords('END')) tokens.unexpected('WHEN, ELSE or END');
    return { kind: 'case', at, operands };
  }

  #parameter(number: number, at: number): Value {
    const { parameters } = this.#givens;
    if (number > parameters.length) {
      this.#tokens.fail(at, `there is no parameter $${number}: parameters given: ${parameters.length}`);
    }
    this.#usedParameters.add(number);
    const value = parameters[number - 1];
    this.#insertedChars +=
      typeof value === 'string' ? value.length : value instanceof JsonText ? value.text.length : 0;
    if (this.#insertedChars > INSERTED_CHARS_MAX) {
      const reason = `parameters have more than ${INSERTED_CHARS_MAX} characters where they stand: use $${number} less often`;
      this.#tokens.fail(at, reason);
    }
    return value;
  }

  #call(name: string, at: number): Expression {
    const tokens = this.#tokens;
    tokens.position += 2;
    if (AGGREGATES.has(name))
      return tokens.nested(() => this.scope.inAggregate(() => this.#aggregate(name as AggregateName, at)));
    if (name === 'CAST') return tokens.nested(() => this.#cast(at));
    const operands = this.#expressionsUntil(')');
    if (Object.hasOwn(MOMENTS, name)) {
      if (operands.length > 0) tokens.fail(at, `${name} takes no value`);
      return (name === 'NOW' ? timeLiteral : literal)(at, MOMENTS[name](this.#givens.nowMs));
    }
    if (name === 'NULLIF') {
      if (operands.length !== 2)
        tokens.fail(at, `NULLIF has ${operands.length} operands: NULLIF(value, other)`);
      const [left, right] = operands;
      const mark = this.build.mark();
      const isEqual = this.build.comparison('=', at, left, right);
      // Here, a comparison with NULL is no mistake.
      this.build.discard(mark);
      return { kind: 'case', at, operands: [isEqual, literal(at, null), left] };
    }
    if (Object.hasOwn(FUNCTIONS, name)) return this.build.call(name, at, operands);
    const hint = OTHER_FUNCTIONS.get(name);
    if (hint !== undefined) tokens.fail(at, `there is no function ${name}: ${hint}`);
    const known = [...AGGREGATES, 'NULLIF', ...Object.keys(MOMENTS), ...Object.keys(FUNCTIONS)]
      .sort()
      .join(', ');
    return tokens.fail(at, `there is no function ${name}; there are ${known}`);
  }

  #cast(at: number): Expression {
    const tokens = this.#tokens;
    const operand = this.expression();
    tokens.expectWord('AS');
    const { kind, text } = tokens.peek();
    const type = kind === 'word' ? CAST_TYPES.get(text.toUpperCase()) : undefined;
    if (type === undefined) return tokens.unexpected('INTEGER, NUMERIC, TEXT or BOOLEAN');
    if (!tokens.tookWords('DOUBLE', 'PRECISION')) tokens.take();
    if (tokens.isSymbol('('))
      tokens.fail(tokens.peek().at, 'a type has no length or precision: use ROUND or SUBSTRING');
    tokens.expectSymbol(')');
    return this.build.call('CAST', at, [operand, literal(at, type)]);
  }

  #aggregate(name: AggregateName, at: number): Expression {
    const tokens = this.#tokens;
    this.build.aggregates++;
    const countsRows = name === 'COUNT' && tokens.tookSymbol('*');
    const distinct = !countsRows && !tokens.tookWords('ALL') && tokens.tookWords('DISTINCT');
    let operand = countsRows ? undefined : this.expression();
    tokens.expectSymbol(')');
    if (tokens.isSymbol('(', 1) && tokens.tookWords('FILTER')) {
      tokens.take();
      tokens.expectWord('WHERE');
      // Aggregates ignore NULL, which is the result for the other rows.
      operand = { kind: 'case', at, operands: [this.condition(), operand ?? literal(at, true)] };
      tokens.expectSymbol(')');
    }
    return { kind: 'aggregate', at, name, distinct, operand };
  }

  /** The right side of a comparison. @throws QueryError for a quoted name, which is probably meant as a string */
  #compared(operand: Expression): Expression {
    const tokens = this.#tokens;
    const { kind, text, at } = tokens.peek();
    const isPath = tokens.isSymbol('.', 1) || tokens.isSymbol('[', 1);
    if (kind === 'name' && !isPath && operand.kind !== 'literal') {
      const string = `'${text.replaceAll("'", "''")}'`;
      tokens.fail(
        at,
        `a string has single quotes: ${string}; for the field of that name: _value.${quoteName(text)}`,
      );
    }
    return this.#sum();
  }
}
