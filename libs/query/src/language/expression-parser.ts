import { formatPath, type JsonPath, quoteName } from '@holdfast/index';
import { createCalculator } from '../value/arithmetic.ts';
import { negate } from '../value/decimal.ts';
import { callFunction, FUNCTIONS, isNumeric, MOMENTS } from '../value/functions.ts';
import { PATTERN_CHARS_MAX } from '../value/like.ts';
import {
  elementTypes,
  isNull,
  JsonText,
  type TypeName,
  typeName,
  type Value,
  valueOfJson,
} from '../value/value.ts';
import { stepsOfScan } from '../value/steps.ts';
import { WorkBudget } from '../value/work-budget.ts';
import {
  type AggregateName,
  type ArithmeticOperator,
  COLUMNS,
  type ColumnName,
  type ComparisonOperator,
  type Expression,
  KEY_BYTES,
} from './ast.ts';
import { OTHER_FUNCTIONS } from './dialects.ts';
import { listOperands } from './operands.ts';
import type { TokenStream } from './token-stream.ts';

/** Keywords that begin or join parts of a statement, or are values in standard SQL. A field with such a name needs double quotes. */
const RESERVED = new Set(
  (
    'ALL AND AS ASC BETWEEN BY CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP DELETE DESC DISTINCT ESCAPE EXPLAIN FALSE FROM GROUP HAVING ' +
    'IN IS LIKE LIMIT LOCALTIME LOCALTIMESTAMP MISSING NOT NULL OFFSET OR ORDER SELECT SET TRUE UPDATE WHERE'
  ).split(' '),
);
const AGGREGATES: ReadonlySet<string> = new Set<AggregateName>(['COUNT', 'SUM', 'AVG', 'MIN', 'MAX']);
const COMPARISONS: ReadonlySet<string> = new Set(['=', '<>', '!=', '<', '<=', '>', '>=']);
const NULL_COMPARED = 'nothing compares with NULL: use IS NULL or IS NOT NULL';
/** Most items in the list of `IN (…)`. */
const ITEMS_MAX = 1000;
const TIME = /^\d{4}-\d\d-\d\dT/;
/** Maximum number of arithmetic operators and `||` in a statement: each one nests the expressions before it. */
const OPERATORS_MAX = 500;
/** Maximum number of steps of a path in a statement. An assignment takes time quadratic in them. */
const FIELD_STEPS_MAX = 64;
/** Maximum length of all parameters, in characters. Each use in the statement counts, because it is compiled separately. */
const INSERTED_CHARS_MAX = 4 * 1024 * 1024;
const COLUMN_TYPES: Readonly<Record<ColumnName, TypeName>> = {
  key: 'string',
  revision: 'number',
  content_type: 'string',
  expires_at: 'string',
};

/** The values that a statement needs besides its text. */
export interface Bindings {
  /** Values of `$1`, `$2` … */
  readonly parameters: readonly Value[];
  /** The time for all time functions of the statement, milliseconds since 1970. */
  readonly nowMs: number;
}

/**
 * Parses expressions. Operators from the lowest to the highest precedence: OR, AND, NOT, comparisons, `+ - ||`,
 * `* / %`, minus.
 */
export class ExpressionParser {
  readonly #tokens: TokenStream;
  readonly #givens: Bindings;
  /** Paths with several steps, and their positions. */
  readonly #paths: { readonly path: JsonPath; readonly at: number }[] = [];
  /** For the computation of constants. */
  readonly #budget = new WorkBudget('parsing the statement');
  readonly #usedParameters = new Set<number>();
  /** Of the arrays after IN, because a parameter can be used many times. */
  readonly #elementTypes = new Map<JsonText, ReadonlySet<TypeName>>();
  #insertedChars = 0;
  #operators = 0;

  constructor(tokens: TokenStream, givens: Bindings) {
    this.#tokens = tokens;
    this.#givens = givens;
  }

  expression(): Expression {
    return this.#logical('or', () => this.#logical('and', () => this.#not()));
  }

  /** A condition of WHERE or HAVING. */
  condition(): Expression {
    return this.#truth(this.expression());
  }

  /** An item of ORDER BY or GROUP BY. Constants, such as column numbers and quoted names, are rejected. */
  sortable(): Expression {
    const expression = this.expression();
    if (expression.kind === 'literal') {
      this.#tokens.fail(expression.at, 'a constant is the same for every row: name a field or a column');
    }
    return expression;
  }

  /** `city`, `address.zip`, `items[0].price`, `"first name"`. */
  path(): JsonPath {
    const tokens = this.#tokens;
    const { at, kind: written, text: first } = tokens.peek();
    const column = first.toLowerCase();
    // In standard SQL this is the column. As a missing field, it would make `KEY IS NULL` match every row.
    if (written === 'word' && first !== column && (column === 'value' || isColumn(column))) {
      tokens.fail(
        at,
        `names are case-sensitive: write ${column}, or value.${first} for the field of that name`,
      );
    }
    const steps: (string | number)[] = [this.#name('the name of a field')];
    for (;;) {
      if (steps.length > FIELD_STEPS_MAX) tokens.fail(at, `a path has at most ${FIELD_STEPS_MAX} steps`);
      if (tokens.tookSymbol('.')) {
        steps.push(this.#name('the name of a member', true));
      } else if (tokens.tookSymbol('[')) {
        const { kind, text } = tokens.peek();
        if (kind !== 'number' || !/^\d{1,9}$/.test(text)) tokens.unexpected('a position in an array, from 0');
        tokens.take();
        tokens.expectSymbol(']');
        steps.push(Number(text));
      } else {
        if (steps.length > 1) this.#paths.push({ path: steps, at });
        return steps;
      }
    }
  }

  /** @throws QueryError for `users.name`: a row has no member `users` */
  refuseQualifiedFields(keyspace: string): void {
    const qualified = this.#paths.find(({ path }) => path[0] === keyspace);
    if (qualified === undefined) return;
    const { path, at } = qualified;
    const [field, member] = [formatPath(path.slice(1)), formatPath(['value', ...path])];
    this.#tokens.fail(
      at,
      `fields stand without the keyspace: ${field}; for a member of that name: ${member}`,
    );
  }

  /** A literal or parameter. */
  constant(expected: string): { readonly value: Value; readonly at: number } {
    const { at } = this.#tokens.peek();
    const expression = this.#unary();
    if (expression.kind !== 'literal')
      this.#tokens.fail(at, `expected ${expected}: a literal or a parameter`);
    return { value: expression.value, at };
  }

  #logical(kind: 'and' | 'or', part: () => Expression): Expression {
    const { at } = this.#tokens.peek();
    const operands = [part()];
    while (this.#tokens.tookWords(kind.toUpperCase())) operands.push(part());
    return operands.length === 1
      ? operands[0]
      : { kind, at, operands: operands.map((operand) => this.#truth(operand)) };
  }

  #not(): Expression {
    const { at } = this.#tokens.peek();
    if (!this.#tokens.tookWords('NOT')) return this.#predicate();
    return { kind: 'not', at, operand: this.#truth(this.#tokens.nested(() => this.#not())) };
  }

  #predicate(): Expression {
    const tokens = this.#tokens;
    const left = this.#sum();
    const { kind, text, at } = tokens.peek();
    if (kind === 'symbol' && COMPARISONS.has(text)) {
      tokens.take();
      if (tokens.isSymbol('=')) tokens.fail(tokens.peek().at, 'equality is written with one =');
      const operator = (text === '!=' ? '<>' : text) as ComparisonOperator;
      const right = this.#compared(left);
      return {
        kind: 'comparison',
        at,
        operator,
        left: this.#asTime(this.#notNull(left), right),
        right: this.#asTime(right, left),
      };
    }
    if (tokens.tookWords('IS')) {
      const isNegated = tokens.tookWords('NOT');
      const missing = tokens.tookWords('MISSING');
      if (!missing && !tokens.tookWords('NULL')) tokens.unexpected('NULL or MISSING');
      return negated(isNegated, { kind: 'isNull', at, operand: left, missing });
    }
    const isNegated = tokens.isWord('NOT') && !tokens.isWord('NULL', 1);
    if (isNegated) tokens.take();
    if (tokens.tookWords('IN')) return negated(isNegated, this.#in(left, at));
    if (tokens.tookWords('BETWEEN')) return negated(isNegated, this.#between(left, at));
    if (tokens.tookWords('LIKE')) return negated(isNegated, this.#like(left, at));
    if (isNegated) tokens.unexpected('IN, BETWEEN or LIKE');
    return left;
  }

  #in(operand: Expression, at: number): Expression {
    const tokens = this.#tokens;
    if (!tokens.tookSymbol('(')) return { kind: 'element', at, operand, array: this.#array(operand) };
    const items = tokens.list(() => this.#asTime(this.#compared(operand), operand));
    if (items.length > ITEMS_MAX) tokens.fail(at, `IN has ${items.length} items, the limit is ${ITEMS_MAX}`);
    tokens.expectSymbol(')');
    if (items.length === 1 && isArrayOrField(items[0])) {
      tokens.fail(items[0].at, 'an array is searched without parentheses: x IN tags, x IN $1');
    }
    return { kind: 'in', at, operand, items };
  }

  /** The right side of IN without parentheses. A constant must be an array, whose elements follow the rules of a list. */
  #array(operand: Expression): Expression {
    const array = this.#unary();
    if (array.kind !== 'literal') return array;
    const { value, at } = array;
    if (!(value instanceof JsonText) || typeName(value) !== 'array') {
      return this.#tokens.fail(
        at,
        `IN takes an array or a list in parentheses, and this is of type ${typeName(value)}`,
      );
    }
    if (!this.#elementTypes.has(value)) this.#budget.charge(stepsOfScan(value));
    const types = this.#elementTypes.get(value) ?? elementTypes(value);
    this.#elementTypes.set(value, types);
    for (const type of types) {
      if (type === 'null') this.#tokens.fail(at, NULL_COMPARED);
      this.#checkColumnType(operand, type, at);
    }
    return array;
  }

  /** `expires_at` is compared as text, so a constant on the other side gets the same format and zone. */
  #asTime(constant: Expression, other: Expression): Expression {
    if (constant.kind !== 'literal' || !isExpiry(other)) return constant;
    const time = FUNCTIONS['TIME'].call([FUNCTIONS['TIME_MS'].call([constant.value])]);
    // After the year 9999, the text begins with a sign.
    if (typeof time !== 'string' || !TIME.test(time))
      this.#tokens.fail(constant.at, 'expires_at is compared with a time such as 2026-12-18T09:30:00Z');
    return literal(constant.at, time);
  }

  #checkColumnType(column: Expression, found: TypeName, at: number): void {
    if (column.kind !== 'column' || column.name === KEY_BYTES) return;
    const type = COLUMN_TYPES[column.name];
    if (found !== type) this.#tokens.fail(at, `${column.name} is a ${type}, and never equal to a ${found}`);
  }

  #between(operand: Expression, at: number): Expression {
    const low = this.#compared(operand);
    this.#tokens.expectWord('AND');
    const high = this.#compared(operand);
    const [lowType, highType] = [literalType(low), literalType(high)];
    if (lowType !== undefined && highType !== undefined && lowType !== highType) {
      this.#tokens.fail(
        low.at,
        `BETWEEN has bounds of two types, ${lowType} and ${highType}: nothing lies between them`,
      );
    }
    const compare = (operator: ComparisonOperator, right: Expression): Expression => ({
      kind: 'comparison',
      at,
      operator,
      left: this.#asTime(operand, right),
      right: this.#asTime(right, operand),
    });
    return { kind: 'and', at, operands: [compare('>=', low), compare('<=', high)] };
  }

  #like(operand: Expression, at: number): Expression {
    const pattern = this.#compared(operand);
    if (pattern.kind === 'literal' && typeof pattern.value !== 'string') {
      this.#tokens.fail(pattern.at, 'LIKE takes a string: % stands for any text, _ for one character');
    }
    if (pattern.kind === 'literal' && (pattern.value as string).length > PATTERN_CHARS_MAX) {
      this.#tokens.fail(pattern.at, `a pattern of LIKE has at most ${PATTERN_CHARS_MAX} characters`);
    }
    let escape = '\\';
    if (this.#tokens.tookWords('ESCAPE')) {
      const { value, at: escapeAt } = this.constant('one character');
      if (typeof value !== 'string' || Array.from(value).length !== 1) {
        this.#tokens.fail(escapeAt, 'ESCAPE takes one character');
      }
      escape = value;
    }
    return { kind: 'like', at, operand, pattern, escape };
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
      left = this.#calculated(operator, at, left, part());
    }
  }

  /** Constants are computed immediately, so that indexes can be searched for them. */
  #calculated(operator: ArithmeticOperator, at: number, left: Expression, right: Expression): Expression {
    const type = operator === '||' ? 'string' : 'number';
    for (const operand of [left, right]) {
      const found = literalType(operand);
      if (found === undefined || found === type || found === 'null') continue;
      const isTime =
        operand.kind === 'literal' && typeof operand.value === 'string' && TIME.test(operand.value);
      const hint = isTime ? ': a day ago is TIME(NOW_MS() - 86400000)' : '';
      this.#tokens.fail(operand.at, `${operator} takes a ${type}, and this is a ${found}${hint}`);
    }
    if (left.kind === 'literal' && right.kind === 'literal') {
      const value = createCalculator(operator)(left.value, right.value, this.#budget);
      if (value !== null) return literal(left.at, value);
    }
    return { kind: 'arithmetic', at, operator, left, right };
  }

  #unary(): Expression {
    const { at } = this.#tokens.peek();
    if (!this.#tokens.tookSymbol('-')) return this.#primary();
    const operand = this.#tokens.nested(() => this.#unary());
    if (operand.kind === 'literal' && isNumeric(operand.value)) return literal(at, negate(operand.value));
    return { kind: 'negate', at, operand };
  }

  #primary(): Expression {
    const tokens = this.#tokens;
    const { kind, text, at } = tokens.peek();
    switch (kind) {
      case 'number':
        tokens.take();
        return literal(at, valueOfJson(text));
      case 'string':
        tokens.take();
        return literal(at, text);
      case 'parameter':
        tokens.take();
        return literal(at, this.#parameter(Number(text), at));
      case 'symbol':
        if (!tokens.tookSymbol('(')) return tokens.unexpected('a value');
        return tokens.nested(() => {
          const inner = this.expression();
          tokens.expectSymbol(')');
          return inner;
        });
      case 'word':
        if (tokens.isWord('SELECT'))
          tokens.fail(at, 'there are no subqueries: send one statement after the other');
        if (tokens.tookWords('TRUE')) return literal(at, true);
        if (tokens.tookWords('FALSE')) return literal(at, false);
        if (tokens.tookWords('NULL')) return literal(at, null);
        if (tokens.tookWords('CURRENT_TIMESTAMP')) return literal(at, MOMENTS['NOW'](this.#givens.nowMs));
        if (tokens.isSymbol('(', 1)) return this.#call();
        return this.#field(at);
      case 'name':
        return this.#field(at);
      default:
        return tokens.unexpected('a value');
    }
  }

  /** The number of the first parameter that the statement has not used so far; undefined when it has used all. */
  get unusedParameter(): number | undefined {
    const index = this.#givens.parameters.findIndex((_, i) => !this.#usedParameters.has(i + 1));
    return index < 0 ? undefined : index + 1;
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

  #field(at: number): Expression {
    const path = this.path();
    const [first, ...rest] = path;
    if (first === 'value') return { kind: 'path', at, path: rest };
    if (rest.length === 0 && isColumn(first)) return { kind: 'column', at, name: first };
    return { kind: 'path', at, path };
  }

  #call(): Expression {
    const tokens = this.#tokens;
    const { text, at } = tokens.take();
    const name = text.toUpperCase();
    tokens.expectSymbol('(');
    if (AGGREGATES.has(name)) return this.#aggregate(name as AggregateName, at);
    const operands = tokens.isSymbol(')') ? [] : tokens.nested(() => tokens.list(() => this.expression()));
    tokens.expectSymbol(')');
    if (Object.hasOwn(MOMENTS, name)) {
      if (operands.length > 0) tokens.fail(at, `${name} takes no value`);
      return literal(at, MOMENTS[name](this.#givens.nowMs));
    }
    if (!Object.hasOwn(FUNCTIONS, name)) {
      const hint = OTHER_FUNCTIONS.get(name);
      if (hint !== undefined) tokens.fail(at, `there is no function ${name}: ${hint}`);
      const known = [...AGGREGATES, ...Object.keys(MOMENTS), ...Object.keys(FUNCTIONS)].sort().join(', ');
      return tokens.fail(at, `there is no function ${name}; there are ${known}`);
    }
    const { operands: count, usage } = FUNCTIONS[name];
    const [least, most] = count;
    if (operands.length < least || operands.length > most) {
      tokens.fail(at, `${name} has ${operands.length} operands: ${usage}`);
    }
    const constants = operands.flatMap((operand) => (operand.kind === 'literal' ? [operand.value] : []));
    const value =
      constants.length === operands.length ? callFunction(FUNCTIONS[name], constants, this.#budget) : null;
    return isNull(value) ? { kind: 'call', at, name, operands } : literal(at, value);
  }

  #aggregate(name: AggregateName, at: number): Expression {
    const tokens = this.#tokens;
    if (name === 'COUNT' && tokens.tookSymbol('*')) {
      tokens.expectSymbol(')');
      return { kind: 'aggregate', at, name, distinct: false, operand: undefined };
    }
    const distinct = !tokens.tookWords('ALL') && tokens.tookWords('DISTINCT');
    const operand = tokens.nested(() => this.expression());
    tokens.expectSymbol(')');
    return { kind: 'aggregate', at, name, distinct, operand };
  }

  #name(expected: string, afterDot = false): string {
    const { kind, text } = this.#tokens.peek();
    const isName = kind === 'name' || (kind === 'word' && (afterDot || !RESERVED.has(text.toUpperCase())));
    if (!isName) this.#tokens.unexpected(expected);
    this.#tokens.take();
    return text;
  }

  /** The right side of a comparison. @throws QueryError for probable mistakes */
  #compared(operand: Expression): Expression {
    const tokens = this.#tokens;
    const { kind, text, at } = tokens.peek();
    const isPath = tokens.isSymbol('.', 1) || tokens.isSymbol('[', 1);
    if (kind === 'name' && !isPath && operand.kind !== 'literal') {
      const string = `'${text.replaceAll("'", "''")}'`;
      tokens.fail(
        at,
        `a string has single quotes: ${string}; for the field of that name: value.${quoteName(text)}`,
      );
    }
    const other = this.#notNull(this.#sum());
    for (const [column, constant] of [
      [operand, other],
      [other, operand],
    ]) {
      if (constant.kind === 'literal') this.#checkColumnType(column, typeName(constant.value), constant.at);
    }
    return other;
  }

  /** Only booleans are conditions: `WHERE 1` and `WHERE 'x'` are rejected. */
  #truth(expression: Expression): Expression {
    if (expression.kind === 'literal' && !isNull(expression.value) && typeof expression.value !== 'boolean') {
      this.#tokens.fail(expression.at, 'expected a condition, or TRUE or FALSE');
    }
    return expression;
  }

  /** In SQL, a comparison with NULL is never true, and NULL in the list of NOT IN excludes every row. */
  #notNull(expression: Expression): Expression {
    if (expression.kind === 'literal' && isNull(expression.value)) {
      this.#tokens.fail(expression.at, NULL_COMPARED);
    }
    return expression;
  }
}

function literal(at: number, value: Value): Expression {
  return { kind: 'literal', at, value };
}

function negated(isNegated: boolean, operand: Expression): Expression {
  return isNegated ? { kind: 'not', at: operand.at, operand } : operand;
}

/** `x IN (tags)` would compare with the whole array, for which `=` is clearer. */
function isArrayOrField(expression: Expression): boolean {
  return expression.kind === 'path' || literalType(expression) === 'array';
}

export function isColumn(name: string | number): name is ColumnName {
  return (COLUMNS as readonly (string | number)[]).includes(name);
}

function isExpiry(expression: Expression): boolean {
  if (expression.kind === 'column') return expression.name === 'expires_at';
  const keepsType =
    (expression.kind === 'call' || expression.kind === 'aggregate') &&
    ['MIN', 'MAX', 'COALESCE'].includes(expression.name);
  return keepsType && listOperands(expression).some(isExpiry);
}

function literalType(expression: Expression): TypeName | undefined {
  return expression.kind === 'literal' ? typeName(expression.value) : undefined;
}
