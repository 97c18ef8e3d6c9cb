import { isTextFunction } from '@holdfast/index';
import { createCalculator } from '../value/arithmetic.ts';
import { isArray, listElements } from '../value/elements.ts';
import { FUNCTIONS } from '../value/functions.ts';
import { PATTERN_CHARS_MAX } from '../value/like.ts';
import { callFunction } from '../value/scalar-function.ts';
import { stepsOfScan, TIME_STEPS } from '../value/steps.ts';
import { formatTime, toInstant } from '../value/time-functions.ts';
import {
  countElements,
  elementTypes,
  isNull,
  JsonText,
  type TypeName,
  typeName,
  type Value,
} from '../value/value.ts';
import { WorkBudget } from '../value/work-budget.ts';
import {
  type ArithmeticOperator,
  type ColumnName,
  type ComparisonOperator,
  type Expression,
  KEY_BYTES,
  LEASE_ID,
} from './ast.ts';
import { computedNull, type SubqueryResult } from './subqueries.ts';
import {
  findCollation,
  isExpiry,
  isTime,
  isWrittenTime,
  TIME_RESULTS,
  withCollation,
} from './time-comparisons.ts';
import type { TokenStream } from './token-stream.ts';

const NULL_COMPARED = 'nothing compares with NULL: use IS NULL or IS NOT NULL';
const HAS_DATE = /"\d{4}-\d\d-/;
const TIME = /^\d{4}-\d\d-\d\dT/;
/** A bound that begins like this and is no time would be before all times of its day, because those are ordered as if they had a `T`. */
const PARTIAL_TIME = /^\d{4}-\d\d-\d\d (?:\d\d:|[\d:.]*$)/;
/** Most elements, and characters, of all constant arrays of a statement that are searched in indexes like the list of `IN (…)`. */
const LISTED_ELEMENTS_MAX = 4096;
const LISTED_CHARS_MAX = 192 * 1024;
const COLUMN_TYPES: Readonly<Record<ColumnName, TypeName>> = {
  _key: 'string',
  _revision: 'number',
  _content_type: 'string',
  _expires_at: 'string',
};
/** Expressions that an index, or the order of the keys, can find. */
const SEARCHABLE: ReadonlySet<Expression['kind']> = new Set(['path', 'column', 'member', 'variable']);
/** Expressions whose value is always true, false or NULL. */
const PREDICATES: ReadonlySet<Expression['kind']> = new Set([
  'and',
  'or',
  'not',
  'comparison',
  'isNull',
  'in',
  'element',
  'like',
  'quantifier',
]);

/** How far the parser had got, as far as it matters for an expression that turns out to have no effect. */
export interface Mark {
  readonly refusals: number;
  readonly aggregates: number;
}

/**
 * Builds expressions from their parsed operands. It rejects probable mistakes, and computes constants at once, so that indexes
 * can be searched for them. Its methods throw `QueryError` and `CostError`.
 */
export class ExpressionBuilder {
  /** The number of aggregates that have been parsed. */
  aggregates = 0;
  /** The operands of constant arrays such as `[NOW()]`, whose values do not tell times from strings. */
  readonly #arraysWithTimes = new Map<Expression, readonly Expression[]>();
  readonly #tokens: Pick<TokenStream, 'fail'>;
  readonly #budget = new WorkBudget('parsing the statement');
  /** Of the arrays after IN, because a parameter can be used many times. */
  readonly #elementTypes = new Map<JsonText, ReadonlySet<TypeName>>();
  /** Wrong uses of NULL. They are errors unless a constant makes them irrelevant, as in `$1 IS NULL OR city = $1`. */
  readonly #refusals: { readonly at: number; readonly reason: string }[] = [];
  #listedElements = 0;
  #listedChars = 0;

  constructor(tokens: Pick<TokenStream, 'fail'>) {
    this.#tokens = tokens;
  }

  /** Called at the end of the statement. */
  finish(): void {
    const first = this.#refusals.at(0);
    if (first !== undefined) this.#tokens.fail(first.at, first.reason);
  }

  mark(): Mark {
    return { refusals: this.#refusals.length, aggregates: this.aggregates };
  }

  /** What was parsed since the mark is never evaluated. Returns whether it can be left out: an aggregate groups the rows all the same. */
  discard({ refusals, aggregates }: Mark): boolean {
    this.#refusals.length = refusals;
    return this.aggregates === aggregates;
  }

  /** Only booleans are conditions: `WHERE 1` and `WHERE 'x'` are rejected. */
  truth(expression: Expression): Expression {
    if (expression.kind === 'literal' && !isNull(expression.value) && typeof expression.value !== 'boolean') {
      this.#tokens.fail(expression.at, 'expected a condition, or TRUE or FALSE');
    }
    return expression;
  }

  /** @param mark from before the first operand */
  logical(kind: 'and' | 'or', at: number, written: readonly Expression[], mark: Mark): Expression {
    const decisive = kind === 'or';
    const operands = written
      .map((operand) => this.truth(operand))
      .filter((one) => !isConstant(one, !decisive));
    if (operands.some((one) => isConstant(one, decisive)) && this.discard(mark)) return literal(at, decisive);
    if (operands.length === 0) return literal(at, !decisive);
    return operands.length === 1 && PREDICATES.has(operands[0].kind) ? operands[0] : { kind, at, operands };
  }

  not(at: number, operand: Expression): Expression {
    if (operand.kind === 'literal' && typeof operand.value === 'boolean') return literal(at, !operand.value);
    return { kind: 'not', at, operand: this.truth(operand) };
  }

  isNull(at: number, operand: Expression, missing: boolean): Expression {
    if (operand.kind === 'literal') return literal(at, operand.value === null && !missing);
    return { kind: 'isNull', at, operand, missing };
  }

  /** A value that is no time is neither before nor after a time, and cannot be compared with `NOW()` at all. */
  comparison(
    operator: ComparisonOperator,
    at: number,
    left: Expression,
    right: Expression,
  ): Expression & { readonly kind: 'comparison' } {
    const plain = this.#plainComparison(operator, at, left, right);
    const sides = [left, right];
    const isEquality = operator === '=' || operator === '<>';
    // A constant has got the format of `_expires_at`.
    const isAligned = sides.some(isExpiry) && sides.some(({ kind }) => kind === 'literal');
    const isBinary = findCollation(left, right) === 'binary';
    // A part of a key, unlike the key itself, can be compared with `NOW()`.
    const isComputed = sides.every((side) => !SEARCHABLE.has(side.kind) || findCollation(side) !== 'binary');
    if (isAligned || (isBinary && !(isComputed && sides.some(isTime)))) return plain;
    const hasTime = sides.some((side) => isTime(side) || (!isEquality && isWrittenTime(side)));
    for (const side of sides) {
      if (side.kind !== 'literal' || isNull(side.value) || toInstant(side.value) !== undefined) continue;
      if (hasTime || (!isEquality && typeof side.value === 'string' && PARTIAL_TIME.test(side.value)))
        this.#tokens.fail(
          side.at,
          `a time is compared with a time such as 2026-12-18T09:30:00Z${hasTime ? '' : '; to compare text, write COLLATE BINARY after the field'}`,
        );
    }
    return hasTime ? { ...plain, byInstants: true } : plain;
  }

  /** `x > ALL(array)` or `x > ANY(array)`. The elements that the statement names follow the rules of {@link comparison} for times. */
  quantifiedComparison(
    operator: ComparisonOperator,
    left: Expression,
    array: Expression,
    { at, isEvery, variable }: { readonly at: number; readonly isEvery: boolean; readonly variable: number },
  ): Expression {
    const element = { at, variable, name: 'element' };
    const right = withCollation({ kind: 'variable', ...element }, findCollation(array));
    const condition = this.comparison(operator, at, left, right);
    const whole = { kind: 'quantifier', ...element, isEvery, array, condition } as const;
    if (condition.byInstants === true) return whole;
    const [times, others]: Expression[][] = [[], []];
    for (const item of this.#listPossibleTimes(array)) {
      const isText = (literalType(item) ?? 'string') === 'string';
      (isText && this.comparison(operator, at, left, item).byInstants === true ? times : others).push(item);
    }
    if (times.length === 0) return whole;
    const ofTimes = { ...whole, condition: { ...condition, byInstants: true } } as const;
    if (others.length === 0) return ofTimes;
    const operands = [
      { ...ofTimes, array: this.#fold('JSON_ARRAY', at, times) },
      { ...whole, array: this.#fold('JSON_ARRAY', at, others) },
    ];
    return { kind: isEvery ? 'and' : 'or', at, operands };
  }

  /** All elements of a constant or a constructed array, or none if it cannot contain a time. */
  #listPossibleTimes(array: Expression): readonly Expression[] {
    const written = this.#listWrittenElements(array);
    if (written !== undefined) return written;
    if (array.kind !== 'literal' || !isArray(array.value) || !HAS_DATE.test(array.value.text)) return [];
    const values = listElements(array.value, this.#budget);
    this.#budget.charge(TIME_STEPS * values.length);
    return values.map((value) => withCollation(literal(array.at, value), findCollation(array)));
  }

  #plainComparison(
    operator: ComparisonOperator,
    at: number,
    left: Expression,
    right: Expression,
  ): Expression & { readonly kind: 'comparison' } {
    return {
      kind: 'comparison',
      at,
      operator,
      left: this.#compared(left, right),
      right: this.#compared(right, left),
    };
  }

  /**
   * Rows are compared value by value, from the left (SQL:2016, 8.2). The result begins with a bound that an index can use. A row is
   * a position in an order, so strings that are no times are compared too.
   */
  rowComparison(
    operator: ComparisonOperator,
    at: number,
    left: readonly Expression[],
    right: readonly Expression[],
  ): Expression {
    if (left.length !== right.length)
      this.#tokens.fail(at, `a row of ${left.length} values is compared with a row of ${right.length}`);
    const compare = (by: ComparisonOperator, i: number): Expression =>
      this.#plainComparison(by, at, left[i], right[i]);
    if (operator === '=' || operator === '<>')
      return {
        kind: operator === '=' ? 'and' : 'or',
        at,
        operands: left.map((_, i) => compare(operator, i)),
      };
    const strict = operator.startsWith('<') ? '<' : '>';
    let result = compare(operator, left.length - 1);
    for (let i = left.length - 2; i >= 0; i--) {
      const decided: Expression = { kind: 'or', at, operands: [compare(strict, i), result] };
      result = { kind: 'and', at, operands: [compare(`${strict}=`, i), decided] };
    }
    return result;
  }

  between(at: number, operand: Expression, low: Expression, high: Expression): Expression {
    const [lowType = 'null', highType = 'null'] = [literalType(low), literalType(high)];
    if (lowType !== 'null' && highType !== 'null' && lowType !== highType) {
      const reason = `BETWEEN has bounds of two types, ${lowType} and ${highType}: nothing lies between them`;
      this.#tokens.fail(low.at, reason);
    }
    const operands = [this.comparison('>=', at, operand, low), this.comparison('<=', at, operand, high)];
    return { kind: 'and', at, operands };
  }

  inList(at: number, operand: Expression, items: readonly Expression[]): Expression {
    const [first] = items;
    // `x IN (tags)` would compare with the whole array, for which `=` is clearer.
    if (
      items.length === 1 &&
      (first.kind === 'path' || first.kind === 'member' || literalType(first) === 'array')
    )
      this.#tokens.fail(first.at, 'an array is searched without parentheses: x IN tags, x IN $1');
    return this.#search(at, operand, items);
  }

  /** The same as an OR of equalities. Only those that follow the rules for times are separate, so that the others are looked up together. */
  #search(at: number, operand: Expression, items: readonly Expression[]): Expression {
    const hasTime = (item: Expression): boolean =>
      isTime(item) || (isTime(operand) && item.kind !== 'literal');
    const times = items.filter(hasTime).map((item) => this.comparison('=', at, operand, item));
    const others = items.filter((item) => !hasTime(item)).map((item) => this.#compared(item, operand));
    const search: Expression = { kind: 'in', at, operand, items: others };
    return times.length === 0
      ? search
      : { kind: 'or', at, operands: others.length === 0 ? times : [...times, search] };
  }

  /** The elements of `[a, b]`; undefined for other expressions, and if they are all plain constants. */
  #listWrittenElements(array: Expression): readonly Expression[] | undefined {
    return array.kind === 'call' && array.name === 'JSON_ARRAY'
      ? array.operands
      : this.#arraysWithTimes.get(array);
  }

  /** IN without parentheses. The elements of a constant array follow the rules of a list. */
  inArray(at: number, operand: Expression, array: Expression): Expression {
    // A missing field would become a null element, which NOT IN ignores.
    const written = this.#listWrittenElements(array);
    if (written !== undefined) return this.#search(at, operand, written);
    const element: Expression = { kind: 'element', at, operand, array: this.array('IN', array) };
    if (array.kind !== 'literal' || !isArray(array.value)) return element;
    const { value } = array;
    if (!this.#elementTypes.has(value)) this.#budget.charge(stepsOfScan(value));
    const types = this.#elementTypes.get(value) ?? elementTypes(value);
    this.#elementTypes.set(value, types);
    for (const type of types) {
      if (type === 'null') this.#tokens.fail(array.at, NULL_COMPARED);
      this.#checkColumnType(operand, type, array.at);
    }
    const isSearchable =
      SEARCHABLE.has(operand.kind) || (operand.kind === 'call' && isTextFunction(operand.name));
    if (!isSearchable || types.size === 0 || !this.#canList(value)) return element;
    const items = listElements(value, this.#budget).map((item) =>
      this.#compared(withCollation(literal(array.at, item), findCollation(array)), operand),
    );
    return { kind: 'in', at, operand, items };
  }

  /** `IN (SELECT …)`. Its values are data, so neither NULL nor another type is a mistake. */
  inSubquery(at: number, operand: Expression, { values, collation }: SubqueryResult): Expression {
    const all = values === undefined ? [null] : listElements(values, this.#budget);
    const items = all
      .filter((value) => !isNull(value))
      .map((value) => withCollation(literal(at, value), collation));
    const search: Expression = { kind: 'in', at, operand, items };
    return items.length === all.length ? search : { kind: 'or', at, operands: [search, literal(at, null)] };
  }

  /** A subquery that stands for its only value. */
  subqueryValue(at: number, { values, collation }: SubqueryResult): Expression {
    const value = values && listElements(values, this.#budget).at(0);
    return isNull(value) ? computedNull(at, collation) : withCollation(literal(at, value), collation);
  }

  /** A subquery after ANY or ALL. */
  subqueryArray(at: number, { values = new JsonText('[]'), collation }: SubqueryResult): Expression {
    return withCollation(literal(at, values), collation);
  }

  /** @param word the keyword that takes the array */
  array(word: string, array: Expression): Expression {
    if (array.kind !== 'literal' || isArray(array.value)) return array;
    const list = word === 'IN' ? ' or a list in parentheses' : '';
    return this.#refuse(array, `${word} takes an array${list}, and this is of type ${typeName(array.value)}`);
  }

  like(at: number, operand: Expression, pattern: Expression, escape: string): Expression {
    if (pattern.kind === 'literal' && typeof pattern.value !== 'string') {
      this.#refuse(pattern, 'LIKE takes a string: % stands for any text, _ for one character');
    } else if (pattern.kind === 'literal' && (pattern.value as string).length > PATTERN_CHARS_MAX) {
      this.#tokens.fail(pattern.at, `a pattern of LIKE has at most ${PATTERN_CHARS_MAX} characters`);
    } else if (operand.kind === 'column' && pattern.kind === 'literal') {
      this.#checkColumnType(operand, 'string', pattern.at);
    }
    return { kind: 'like', at, operand, pattern, escape };
  }

  arithmetic(operator: ArithmeticOperator, at: number, left: Expression, right: Expression): Expression {
    const type = operator === '||' ? 'string' : 'number';
    for (const operand of [left, right]) {
      const found = literalType(operand);
      if (found === undefined || found === type || found === 'null') continue;
      const isTimeText =
        operand.kind === 'literal' && typeof operand.value === 'string' && TIME.test(operand.value);
      const hint = isTimeText ? ': a day ago is TIME(NOW_MS() - 86400000)' : '';
      this.#tokens.fail(operand.at, `${operator} takes a ${type}, and this is a ${found}${hint}`);
    }
    if (left.kind === 'literal' && right.kind === 'literal') {
      const value = createCalculator(operator)(left.value, right.value, this.#budget);
      if (value !== null) return withCollation(literal(left.at, value), findCollation(left, right));
    }
    return { kind: 'arithmetic', at, operator, left, right };
  }

  /** @param name one of {@link FUNCTIONS} */
  call(name: string, at: number, operands: readonly Expression[]): Expression {
    const called = FUNCTIONS[name];
    const [least, most] = called.operands;
    if (
      operands.length < least ||
      operands.length > most ||
      (name === 'JSON_OBJECT' && operands.length % 2 === 1)
    )
      this.#tokens.fail(at, `${name} has ${operands.length} operands: ${called.usage}`);
    for (const [i, operand] of operands.entries()) {
      const check = called.constants?.[i];
      if (check === undefined) continue;
      if (operand.kind !== 'literal')
        this.#tokens.fail(operand.at, `${name} takes a literal or a parameter here`);
      const problem = check(operand.value, this.#budget);
      if (problem !== undefined) this.#tokens.fail(operand.at, problem);
    }
    const result = this.#fold(name, at, operands);
    if (name === 'JSON_ARRAY' && operands.some(isTime)) this.#arraysWithTimes.set(result, operands);
    return result;
  }

  /** A valid call, or its result if all operands are constants. */
  #fold(name: string, at: number, operands: readonly Expression[]): Expression {
    const constants = operands.flatMap((operand) => (operand.kind === 'literal' ? [operand.value] : []));
    const value =
      constants.length === operands.length ? callFunction(FUNCTIONS[name], constants, this.#budget) : null;
    const call: Expression = { kind: 'call', at, name, operands };
    if (isNull(value)) return call;
    return TIME_RESULTS.has(name)
      ? timeLiteral(at, value)
      : withCollation(literal(at, value), findCollation(call));
  }

  #canList(array: JsonText): boolean {
    this.#listedChars += array.text.length;
    if (this.#listedChars > LISTED_CHARS_MAX) return false;
    this.#listedElements += countElements(array);
    return this.#listedElements <= LISTED_ELEMENTS_MAX;
  }

  /** Fails at once, unless the constant is NULL. */
  #refuse(constant: Expression, reason: string): Expression {
    if (literalType(constant) !== 'null') this.#tokens.fail(constant.at, reason);
    this.#refusals.push({ at: constant.at, reason });
    return constant;
  }

  /** Checks one side of a comparison. `_expires_at` is compared as text, so a constant on the other side gets the same format and zone. */
  #compared(side: Expression, other: Expression): Expression {
    if (side.kind !== 'literal') return side;
    // In SQL, a comparison with NULL is never true, and NULL in the list of NOT IN excludes every row.
    if (isNull(side.value)) return this.#refuse(side, NULL_COMPARED);
    this.#checkColumnType(other, typeName(side.value), side.at);
    if (!isExpiry(other)) return side;
    const instant = toInstant(side.value);
    const time =
      instant?.hasClock === true && instant.offsetMs === undefined ? null : formatTime(instant?.ms);
    // After the year 9999, the text begins with a sign.
    if (time === null || !TIME.test(time))
      this.#tokens.fail(side.at, '_expires_at is compared with a time such as 2026-12-18T09:30:00Z');
    return { ...side, value: time };
  }

  #checkColumnType(column: Expression, found: TypeName, at: number): void {
    if (column.kind !== 'column' || column.name === KEY_BYTES || column.name === LEASE_ID) return;
    const type = COLUMN_TYPES[column.name];
    if (found !== type) this.#tokens.fail(at, `${column.name} is a ${type}, and never equal to a ${found}`);
  }
}

export function literal(at: number, value: Value): Expression {
  return { kind: 'literal', at, value };
}

export function timeLiteral(at: number, value: Value): Expression {
  return { kind: 'literal', at, value, isTime: true };
}

export function isConstant(expression: Expression, value: boolean): boolean {
  return expression.kind === 'literal' && expression.value === value;
}

function literalType(expression: Expression): TypeName | undefined {
  return expression.kind === 'literal' ? typeName(expression.value) : undefined;
}
