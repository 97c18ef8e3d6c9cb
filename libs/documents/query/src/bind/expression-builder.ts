import {
  type ArithmeticOperator,
  callFunction,
  type ColumnName,
  type ComparisonOperator,
  countElements,
  createCalculator,
  elementTypes,
  type Expression,
  type ExpressionType,
  findCallProblem,
  findCollation,
  FUNCTIONS,
  isArray,
  isNull,
  isNullLiteral,
  JsonText,
  KEY_BYTES,
  LEASE_ID,
  listElements,
  literal,
  literalType,
  PATTERN_CHARS_MAX,
  stepsOfScan,
  TIME_STEPS,
  toInstant,
  type TypeName,
  withoutTimeCast,
  WorkBudget,
} from '@holdfast/expression';
import { isTextFunction } from '@holdfast/index';
import type { WrittenType } from '../language/ast.ts';
import { deriveConstant, testConstants } from './binding-trace.ts';
import {
  computedNull,
  type Fail,
  findArrayType,
  findElementType,
  findResultType,
  TypeRules,
  withType,
} from './type-rules.ts';

const NULL_COMPARED = 'nothing compares with NULL: use IS NULL or IS NOT NULL';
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

/** How far the binder had got, as far as it matters for an expression that turns out to have no effect. */
export interface Mark {
  readonly refusals: number;
  readonly aggregates: number;
}

export interface SubqueryResult {
  /** An array; undefined when the subquery has yet to run. */
  readonly values: JsonText | undefined;
  /** That of its column. */
  readonly type: ExpressionType | undefined;
}

/**
 * Builds expressions from their bound operands. It rejects probable mistakes, and computes constants at once, so that indexes
 * can be searched for them. Its methods throw `QueryError` and `CostError`.
 */
export class ExpressionBuilder {
  /** The number of aggregates that have been bound. */
  aggregates = 0;
  readonly #fail: Fail;
  readonly #types: TypeRules;
  readonly #budget = new WorkBudget('parsing the statement');
  /** Of the arrays after IN, because a parameter can be used many times. */
  readonly #elementTypes = new Map<JsonText, ReadonlySet<TypeName>>();
  /** Wrong uses of NULL. They are errors unless a constant makes them irrelevant, as in `$1 IS NULL OR city = $1`. */
  readonly #refusals: { readonly at: number; readonly reason: string }[] = [];
  #listedElements = 0;
  #listedChars = 0;

  constructor(fail: Fail, knowsSchemas: boolean) {
    this.#fail = fail;
    this.#types = new TypeRules(fail, this.#budget, knowsSchemas);
  }

  /** Called at the end of the statement. */
  finish(): void {
    const first = this.#refusals.at(0);
    if (first !== undefined) this.#fail(first.at, first.reason);
  }

  mark(): Mark {
    return { refusals: this.#refusals.length, aggregates: this.aggregates };
  }

  /** What was bound since the mark is never evaluated. Returns whether it can be left out: an aggregate groups the rows all the same. */
  discard({ refusals, aggregates }: Mark): boolean {
    this.#refusals.length = refusals;
    return this.aggregates === aggregates;
  }

  /** Only booleans are conditions: `WHERE 1` and `WHERE 'x'` are rejected. */
  truth(expression: Expression): Expression {
    if (
      expression.kind === 'literal' &&
      !isNullLiteral(expression) &&
      literalType(expression) !== 'boolean'
    ) {
      this.#fail(expression.at, 'expected a condition, or TRUE or FALSE');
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
    if (operand.kind === 'literal' && literalType(operand) === 'boolean')
      return literal(at, operand.value !== true);
    return { kind: 'not', at, operand: this.truth(operand) };
  }

  isNull(at: number, operand: Expression, missing: boolean): Expression {
    if (operand.kind === 'literal') return literal(at, literalType(operand) === 'null' && !missing);
    return { kind: 'isNull', at, operand, missing };
  }

  comparison(operator: ComparisonOperator, at: number, left: Expression, right: Expression): Expression {
    const type = findCollation(left, right) === 'time' ? 'time' : (left.type ?? right.type);
    return {
      kind: 'comparison',
      at,
      operator,
      left: this.#compared(left, right, type),
      right: this.#compared(right, left, type),
    };
  }

  /** `x > ALL(array)` or `x > ANY(array)`. */
  quantifiedComparison(
    operator: ComparisonOperator,
    left: Expression,
    written: Expression,
    { at, isEvery, variable }: { readonly at: number; readonly isEvery: boolean; readonly variable: number },
  ): Expression {
    const array = left.type === 'interval' ? this.#types.toIntervals(written) : written;
    // IN ignores null elements, and is NULL for a NULL operand even without elements. Other constant arrays make no difference.
    const isList = array.kind === 'literal' && isArray(array.value) && !/^\[\s*\]/.test(array.value.text);
    if (isList && operator === '=' && !isEvery) return this.inArray(at, left, array);
    if (isList && operator === '<>' && isEvery) return this.not(at, this.inArray(at, left, array));
    const element = { at, variable, name: 'element' };
    const right = withType({ kind: 'variable', ...element }, findElementType(array));
    if (findCollation(left, right) === 'time') this.#types.checkTimes(array);
    return {
      kind: 'quantifier',
      ...element,
      isEvery,
      array,
      condition: this.comparison(operator, at, left, right),
    };
  }

  /**
   * Rows are compared value by value, from the left (SQL:2016, 8.2). The result begins with a bound that an index can use.
   */
  rowComparison(
    operator: ComparisonOperator,
    at: number,
    left: readonly Expression[],
    right: readonly Expression[],
  ): Expression {
    if (left.length !== right.length)
      this.#fail(at, `a row of ${left.length} values is compared with a row of ${right.length}`);
    const compare = (by: ComparisonOperator, i: number): Expression =>
      this.comparison(by, at, left[i], right[i]);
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

  between(at: number, written: readonly Expression[]): Expression {
    const [operand, low, high] = this.#types.unify(written);
    const [lowType = 'null', highType = 'null'] = [literalType(low), literalType(high)];
    if (lowType !== 'null' && highType !== 'null' && lowType !== highType) {
      const reason = `BETWEEN has bounds of two types, ${lowType} and ${highType}: nothing lies between them`;
      this.#fail(low.at, reason);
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
      this.#fail(first.at, 'an array is searched without parentheses: x IN tags, x IN $1');
    return this.#search(at, operand, items);
  }

  /** The same as an OR of equalities. */
  #search(at: number, searched: Expression, written: readonly Expression[]): Expression {
    const [operand, ...items] = this.#types.unify([searched, ...written]);
    return { kind: 'in', at, operand, items: items.map((item) => this.#compared(item, operand, undefined)) };
  }

  /** IN without parentheses. The elements of a constant array follow the rules of a list. */
  inArray(at: number, searched: Expression, written: Expression): Expression {
    const array = searched.type === 'interval' ? this.#types.toIntervals(written) : written;
    // A missing field would become a null element, which NOT IN ignores.
    if (array.kind === 'call' && array.name === 'JSON_ARRAY')
      return this.#search(at, searched, array.operands);
    const elementType = findElementType(array) ?? searched.type;
    const operand = this.#types.coerce(searched, elementType);
    const element: Expression = { kind: 'element', at, operand, array: this.array('IN', array) };
    if (array.kind !== 'literal' || !isArray(array.value)) return element;
    const { value } = array;
    if (!this.#elementTypes.has(value)) this.#budget.charge(stepsOfScan(value));
    const types = this.#elementTypes.get(value) ?? elementTypes(value);
    this.#elementTypes.set(value, types);
    for (const type of types) {
      if (type === 'null') this.#fail(array.at, NULL_COMPARED);
      this.#checkColumnType(operand, type, array.at);
    }
    const field = withoutTimeCast(operand);
    const isSearchable = SEARCHABLE.has(field.kind) || (field.kind === 'call' && isTextFunction(field.name));
    if (isSearchable && elementType !== 'interval' && types.size > 0 && this.#canList(value)) {
      const items = listElements(value, this.#budget).map((item) =>
        this.#compared(literal(array.at, item), operand, elementType),
      );
      return { kind: 'in', at, operand, items };
    }
    if (elementType === 'time') this.#types.checkTimes(array);
    return element;
  }

  /** `IN (SELECT …)`. Its values are data, so neither NULL nor another type is a mistake. */
  inSubquery(at: number, searched: Expression, { values, type }: SubqueryResult): Expression {
    const operand = this.#types.coerce(searched, type);
    const itemType = type === 'time' || operand.type === 'time' ? 'time' : undefined;
    const all = values === undefined ? [null] : listElements(values, this.#budget);
    if (itemType === 'time') this.#budget.charge(TIME_STEPS * all.length);
    const items = all
      .filter((value) => (itemType === 'time' ? toInstant(value) !== undefined : !isNull(value)))
      .map((value) => literal(at, value, itemType));
    const search: Expression = { kind: 'in', at, operand, items };
    return items.length === all.length ? search : { kind: 'or', at, operands: [search, literal(at, null)] };
  }

  /** A subquery that stands for its only value. */
  subqueryValue(at: number, { values, type }: SubqueryResult): Expression {
    const value = values && listElements(values, this.#budget).at(0);
    return isNull(value) ? computedNull(at, type) : this.#stored(literal(at, value, type));
  }

  /** A subquery after ANY or ALL. */
  subqueryArray(at: number, { values = new JsonText('[]'), type }: SubqueryResult): Expression {
    return this.#stored(literal(at, values, findArrayType(type)));
  }

  #stored(constant: Expression): Expression {
    this.#types.stored.add(constant);
    return constant;
  }

  /** @param written pairs of a condition and its result, and then the result of `ELSE`, if there is one */
  case(at: number, written: readonly Expression[], type: ExpressionType | undefined): Expression {
    const operands = written.map((one, i) =>
      i % 2 === 1 || i === written.length - 1 ? this.#types.coerce(one, type) : one,
    );
    return withType({ kind: 'case', at, operands }, type);
  }

  cast(at: number, operand: Expression, target: WrittenType): Expression {
    const type =
      target === 'INTERVAL' ? 'interval' : target === 'TIMESTAMPTZ' || target === 'DATE' ? 'time' : undefined;
    // It stays a constant, for `$1::text IS NULL OR city = $1`.
    if (literalType(operand) === 'null') return literal(at, null, type);
    if (type === undefined) return this.call('CAST', at, [operand, literal(at, target)]);
    const typed = this.#types.coerce(operand, type);
    return type === 'interval' ? typed : this.call(target, at, [withoutTimeCast(typed)]);
  }

  /** @param word the keyword that takes the array */
  array(word: string, array: Expression): Expression {
    const type = literalType(array);
    if (type === undefined || type === 'array') return array;
    const list = word === 'IN' ? ' or a list in parentheses' : '';
    return this.#refuse(array, `${word} takes an array${list}, and this is of type ${type}`);
  }

  like(at: number, operand: Expression, pattern: Expression, escape: string): Expression {
    if (pattern.kind === 'literal' && literalType(pattern) !== 'string') {
      this.#refuse(pattern, 'LIKE takes a string: % stands for any text, _ for one character');
    } else if (
      pattern.kind === 'literal' &&
      testConstants([pattern], ([text]) => (text as string).length > PATTERN_CHARS_MAX)
    ) {
      this.#fail(pattern.at, `a pattern of LIKE has at most ${PATTERN_CHARS_MAX} characters`);
    } else if (operand.kind === 'column' && pattern.kind === 'literal') {
      this.#checkColumnType(operand, 'string', pattern.at);
    }
    return { kind: 'like', at, operand, pattern, escape };
  }

  arithmetic(operator: ArithmeticOperator, at: number, left: Expression, right: Expression): Expression {
    const meaning = this.#types.resolveArithmetic(operator, at, left, right);
    if (typeof meaning === 'object') return this.call(meaning.name, at, meaning.operands);
    const type = operator === '||' ? 'string' : 'number';
    for (const operand of [left, right]) {
      const found = literalType(operand);
      if (found === undefined || found === type || found === 'null' || operand.type === 'time') continue;
      const hint =
        found === 'string' ? ': for a time or a duration, write TIMESTAMPTZ or INTERVAL before it' : '';
      this.#fail(operand.at, `${operator} takes a ${type}, and this is a ${found}${hint}`);
    }
    if (left.kind === 'literal' && right.kind === 'literal') {
      const calculate = createCalculator(operator);
      const result = deriveConstant(left.at, [left, right], ([a, b], budget) => calculate(a, b, budget), {
        type: meaning,
        budget: this.#budget,
      });
      if (literalType(result) !== 'null') return result;
    }
    return withType({ kind: 'arithmetic', at, operator, left, right }, meaning);
  }

  /** A call, or its result if all operands are constants. @param name one of {@link FUNCTIONS} */
  call(name: string, at: number, written: readonly Expression[]): Expression {
    const operands = name === 'COALESCE' ? this.#types.unify(written) : written;
    const call = { kind: 'call', at, name, operands } as const;
    const problem = findCallProblem(call, this.#budget);
    if (problem !== undefined) this.#fail(problem.at, problem.reason);
    const type = findResultType(name, operands);
    if (!operands.every((operand) => operand.kind === 'literal')) return withType(call, type);
    const result = deriveConstant(
      at,
      operands,
      (values, budget) => callFunction(FUNCTIONS[name], values, budget),
      {
        type,
        budget: this.#budget,
      },
    );
    return isNullLiteral(result) ? withType(call, type) : result;
  }

  #canList(array: JsonText): boolean {
    this.#listedChars += array.text.length;
    if (this.#listedChars > LISTED_CHARS_MAX) return false;
    this.#listedElements += countElements(array);
    return this.#listedElements <= LISTED_ELEMENTS_MAX;
  }

  /** Fails at once, unless the constant is NULL. */
  #refuse(constant: Expression, reason: string): Expression {
    if (literalType(constant) !== 'null') this.#fail(constant.at, reason);
    this.#refusals.push({ at: constant.at, reason });
    return constant;
  }

  /** Checks one side of a comparison. @param type of the comparison */
  #compared(side: Expression, other: Expression, type: ExpressionType | undefined): Expression {
    const found = literalType(side);
    if (found === undefined) return this.#types.coerce(side, type);
    // In SQL, a comparison with NULL is never true, and NULL in the list of NOT IN excludes every row.
    if (isNullLiteral(side)) return this.#refuse(side, NULL_COMPARED);
    this.#checkColumnType(other, found, side.at);
    return this.#types.coerce(side, type);
  }

  #checkColumnType(column: Expression, found: TypeName, at: number): void {
    if (column.kind !== 'column' || column.name === KEY_BYTES || column.name === LEASE_ID) return;
    const type = COLUMN_TYPES[column.name];
    if (found !== type) this.#fail(at, `${column.name} is a ${type}, and never equal to a ${found}`);
  }
}

export function isConstant(expression: Expression, value: boolean): boolean {
  return expression.kind === 'literal' && literalType(expression) === 'boolean' && expression.value === value;
}
