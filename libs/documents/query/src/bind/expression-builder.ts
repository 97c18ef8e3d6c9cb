import {
  type ArithmeticOperator,
  callFunction,
  type ComparisonOperator,
  countElements,
  createCalculator,
  type Expression,
  type ExpressionType,
  findCallProblem,
  findPrecision,
  FUNCTIONS,
  isArray,
  isNull,
  isNullLiteral,
  JsonText,
  listElements,
  literal,
  literalType,
  PATTERN_CHARS_MAX,
  withoutTimeCast,
  WorkBudget,
} from '@holdfast/expression';
import { isTextFunction } from '@holdfast/index';
import type { WrittenType } from '../language/ast.ts';
import { deriveConstant, testConstants } from './binding-trace.ts';
import { CASTS, findResultType, isIntervalList, SIGNATURES } from './signatures.ts';
import { type Fail, TypeChecker } from './type-checker.ts';
import { computedNull, PREDICATES, toArrayType, toElementType, toFamily, typeOf, withType } from './types.ts';

const NULL_COMPARED = 'nothing compares with NULL: use IS NULL or IS NOT NULL';
/** Most elements, and characters, of all constant arrays of a statement that are searched in indexes like the list of `IN (…)`. */
const LISTED_ELEMENTS_MAX = 4096;
const LISTED_CHARS_MAX = 192 * 1024;
/** Expressions that an index, or the order of the keys, can find. */
const SEARCHABLE: ReadonlySet<Expression['kind']> = new Set(['path', 'column', 'member', 'variable']);

/** How far the binder had got, as far as it matters for an expression that turns out to have no effect. */
export interface Mark {
  readonly refusals: number;
  readonly aggregates: number;
}

export interface SubqueryResult {
  /** An array; undefined when the subquery has yet to run. */
  readonly values: JsonText | undefined;
  /** Undefined for `EXISTS` and `*`. */
  readonly column: Expression | undefined;
}

/**
 * Builds expressions from their bound operands. It rejects probable mistakes, and computes constants at once, so that indexes
 * can be searched for them. Its methods throw `QueryError` and `CostError`.
 */
export class ExpressionBuilder {
  /** The number of aggregates that have been bound. */
  aggregates = 0;
  readonly types: TypeChecker;
  readonly #fail: Fail;
  readonly #budget = new WorkBudget('parsing the statement');
  /** Wrong uses of NULL. They are errors unless a constant makes them irrelevant, as in `$1 IS NULL OR city = $1`. */
  readonly #refusals: { readonly at: number; readonly reason: string }[] = [];
  #listedElements = 0;
  #listedChars = 0;

  /** See {@link TypeChecker}. */
  constructor(fail: Fail, knowsSchemas: boolean, isNew: () => boolean) {
    this.#fail = fail;
    this.types = new TypeChecker(fail, this.#budget, knowsSchemas, isNew);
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
    return this.types.expect(expression, ['boolean'], 'a condition is');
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

  comparison(
    operator: ComparisonOperator,
    at: number,
    ...sides: readonly [Expression, Expression]
  ): Expression {
    const [left, right] = this.#normalizeArrays(this.types.compare(...sides)).map((side) =>
      this.#refuseNull(side),
    );
    return { kind: 'comparison', at, operator, left, right };
  }

  /** `x > ALL(array)` or `x > ANY(array)`. */
  quantifiedComparison(
    operator: ComparisonOperator,
    left: Expression,
    array: Expression,
    { at, isEvery, variable }: { readonly at: number; readonly isEvery: boolean; readonly variable: number },
  ): Expression {
    // IN ignores null elements, and is NULL for a NULL operand even without elements. Other constant arrays make no difference.
    const isList = array.kind === 'literal' && isArray(array.value) && !/^\[\s*\]/.test(array.value.text);
    if (isList && operator === '=' && !isEvery) return this.inArray(at, left, array);
    if (isList && operator === '<>' && isEvery) return this.not(at, this.inArray(at, left, array));
    const element = { at, variable, name: 'element' };
    const operand = this.#conformToElements(left, array);
    const elements = this.types.conformElements(array, operand);
    const right = withType({ kind: 'variable', ...element }, toElementType(elements.type));
    return {
      kind: 'quantifier',
      ...element,
      isEvery,
      array: elements,
      condition: this.comparison(operator, at, operand, right),
    };
  }

  #conformToElements(operand: Expression, { at, type }: Expression): Expression {
    const element = withType({ kind: 'variable', at, variable: 0, name: 'an element' }, toElementType(type));
    return this.types.conform(operand, element);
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
    const [operand, low, high] = this.#conformAll(written);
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

  /** An operand, and those that it is compared with. If one of them is a time or a duration, all are. */
  #conformAll([searched, ...others]: readonly Expression[]): readonly Expression[] {
    const { types } = this;
    const decisive = [searched, ...others].find(({ type }) =>
      /^(?:time|duration|interval)$/.test(type ?? ''),
    );
    if (decisive !== undefined) return [searched, ...others].map((one) => types.conform(one, decisive));
    return [searched, ...others.map((other) => types.compare(searched, other)[1])];
  }

  /** The same as an OR of equalities. */
  #search(at: number, searched: Expression, written: readonly Expression[]): Expression {
    const [operand, ...items] = this.#normalizeArrays(this.#conformAll([searched, ...written]));
    return { kind: 'in', at, operand, items: items.map((item) => this.#refuseNull(item)) };
  }

  /** IN without parentheses. The elements of a constant array follow the rules of a list. */
  inArray(at: number, searched: Expression, written: Expression): Expression {
    // A missing field would become a null element, which NOT IN ignores.
    if (written.kind === 'call' && written.name === 'JSON_ARRAY')
      return this.#search(at, searched, written.operands);
    const operand = this.#conformToElements(searched, this.array('IN', written));
    const array = this.types.conformElements(written, operand);
    if (operand.type === 'interval' && array.type !== 'interval[]')
      this.#fail(at, 'durations are searched with ANY: write x = ANY(array)');
    const element: Expression = { kind: 'element', at, operand, array };
    if (array.kind !== 'literal' || !isArray(array.value)) return element;
    const types = this.types.listElementTypes(array.value);
    if (types.has('null')) this.#fail(array.at, NULL_COMPARED);
    const field = withoutTimeCast(operand);
    const isSearchable = SEARCHABLE.has(field.kind) || (field.kind === 'call' && isTextFunction(field.name));
    if (!isSearchable || types.size === 0 || !this.#canList(array.value)) return element;
    const type = operand.type === 'time' ? 'time' : toElementType(array.type);
    const items = listElements(array.value, this.#budget).map((item) =>
      withType(literal(array.at, item), type),
    );
    return { kind: 'in', at, operand, items };
  }

  /** `IN (SELECT …)`. Its values are data, so NULL is no mistake. */
  inSubquery(at: number, searched: Expression, { values, column }: SubqueryResult): Expression {
    const operand = column ? this.types.compare(searched, column)[0] : searched;
    const all = values === undefined ? [null] : listElements(values, this.#budget);
    const items = all
      .filter((value) => !isNull(value))
      .map((value) => this.types.conform(this.#stored(literal(at, value), column), operand));
    const search: Expression = { kind: 'in', at, operand, items };
    return items.length === all.length ? search : { kind: 'or', at, operands: [search, literal(at, null)] };
  }

  /** A subquery that stands for its only value. */
  subqueryValue(at: number, { values, column }: SubqueryResult): Expression {
    const value = values && listElements(values, this.#budget).at(0);
    return isNull(value)
      ? computedNull(at, column && typeOf(column))
      : this.#stored(literal(at, value), column);
  }

  /** A subquery after ANY or ALL. */
  subqueryArray(at: number, { values = new JsonText('[]'), column }: SubqueryResult): Expression {
    const array = literal(at, values, toArrayType(column && typeOf(column)));
    this.types.markStored(array, column && this.types.quote(column));
    return array;
  }

  #stored(value: Expression, column: Expression | undefined): Expression {
    const constant = withType(value, column && typeOf(column));
    if (constant.type === undefined) this.types.markStored(constant, column && this.types.quote(column));
    return constant;
  }

  /**
   * @param written pairs of a condition and its result, and then the result of `ELSE`, if there is one
   * @param results those whose types count
   */
  case(at: number, written: readonly Expression[], results: readonly Expression[]): Expression {
    const [type, convert] = this.types.unify(results);
    for (const result of results) if (!written.includes(result)) convert(result);
    const operands = written.map((one, i) => (i % 2 === 1 || i === written.length - 1 ? convert(one) : one));
    return withType({ kind: 'case', at, operands }, type);
  }

  cast(at: number, written: Expression, target: WrittenType): Expression {
    const [from, type] = CASTS[target];
    // It stays a constant, for `$1::text IS NULL OR city = $1`.
    if (literalType(written) === 'null') return withType(literal(at, null), type);
    if (target === 'INTERVAL' && written.type === 'duration') return this.types.toInterval(written, true);
    const operand =
      from === undefined
        ? this.types.embed(written)
        : this.types.expect(written, from, `a cast to ${target} takes`);
    if (target === 'INTERVAL') return this.types.toInterval(operand, true);
    if (target === 'TIMESTAMPTZ') return this.call(target, at, [withoutTimeCast(operand)]);
    if (target === 'DATE') return this.call(target, at, [operand]);
    const cast = this.#fold(
      'CAST',
      at,
      [operand, literal(at, target === 'DOUBLE' ? 'NUMERIC' : target)],
      type,
    );
    if (operand.kind === 'literal' && cast.kind !== 'literal')
      this.#fail(operand.at, `this cannot be cast to ${target}`);
    // A quotient is always a double.
    return target === 'DOUBLE' ? this.arithmetic('/', at, cast, literal(at, 1)) : cast;
  }

  /** @param word the keyword that takes the array */
  array(word: string, array: Expression): Expression {
    const place = `${word} takes${word === 'IN' ? ' a list in parentheses or' : ''}`;
    return this.#refuseNull(
      this.types.expect(array, ['array'], place),
      `${place} an array, and this is NULL`,
    );
  }

  like(at: number, text: Expression, written: Expression, escape: string): Expression {
    const [operand, pattern] = [text, written].map((one) => this.types.expect(one, ['text'], 'LIKE takes'));
    this.#refuseNull(pattern, 'LIKE takes text: % stands for any text, _ for one character');
    if (
      pattern.kind === 'literal' &&
      testConstants([pattern], ([value]) => typeof value === 'string' && value.length > PATTERN_CHARS_MAX)
    )
      this.#fail(pattern.at, `a pattern of LIKE has at most ${PATTERN_CHARS_MAX} characters`);
    return { kind: 'like', at, operand, pattern, escape };
  }

  arithmetic(
    operator: ArithmeticOperator,
    at: number,
    ...written: readonly [Expression, Expression]
  ): Expression {
    const meaning = this.types.resolveArithmetic(operator, at, written);
    if ('name' in meaning) return this.call(meaning.name, at, meaning.operands);
    const [left, right] = meaning.operands;
    if (left.kind === 'literal' && right.kind === 'literal') {
      const calculate = createCalculator(operator, findPrecision([left, right]));
      const result = deriveConstant(left.at, [left, right], ([a, b], budget) => calculate(a, b, budget), {
        budget: this.#budget,
      });
      if (literalType(result) !== 'null') return withType(result, meaning.type);
    }
    return withType({ kind: 'arithmetic', at, operator, left, right }, meaning.type);
  }

  /** @param name one of {@link FUNCTIONS} */
  call(name: string, at: number, written: readonly Expression[]): Expression {
    const problem = findCallProblem({ kind: 'call', at, name, operands: written }, this.#budget);
    if (problem !== undefined) this.#fail(problem.at, problem.reason);
    if (name === 'COALESCE') {
      const [type, convert] = this.types.unify(written);
      return this.#fold(name, at, written.map(convert), type);
    }
    const { isOperator, usage } = FUNCTIONS[name];
    const checked = this.checkOperands(name, written, isOperator === true ? `"${usage}"` : name);
    const operands = this.#withElements(name, checked);
    const spelled =
      name === 'ARRAY_REMOVE' && findSpelledType([toElementType(operands[0].type), operands[1].type]);
    return this.#fold(spelled ? `${spelled}_${name}` : name, at, operands, findResultType(name, operands));
  }

  /** Values that are compared with each other. If one is an array of times or durations, their spellings must not count. */
  #normalizeArrays(values: readonly Expression[]): readonly Expression[] {
    const spelled = findSpelledType(values.map(({ type }) => toElementType(type)));
    return values.map((one) =>
      spelled && !isNullLiteral(one) ? this.#fold(`${spelled}_ARRAY`, one.at, [one], undefined) : one,
    );
  }

  /** The operands of a function that takes or makes the elements of an array. */
  #withElements(name: string, operands: readonly Expression[]): readonly Expression[] {
    const { types } = this;
    const [array, other] = operands;
    const subject = (): string => `an element of ${types.quote(array) ?? 'the array'}`;
    if (name === 'JSON_ARRAY' && isIntervalList(operands))
      return operands.map((operand) => types.toSortable(operand));
    if (name === 'JSON_ARRAY' || name === 'JSON_OBJECT')
      return operands.map((operand) => types.embed(operand));
    if (name === 'ARRAY_REMOVE' && toElementType(array.type) === undefined) return operands;
    if (name === 'ARRAY_APPEND' && array.type === 'interval[]')
      return [array, types.conform(other, computedNull(array.at, 'interval'))];
    if (name === 'ARRAY_APPEND' || name === 'ARRAY_REMOVE')
      return [array, types.assign(other, toElementType(array.type), subject())];
    if (name === 'ARRAY_OVERLAP') {
      types.matchElements(other, array);
      return this.#normalizeArrays(operands);
    }
    if (name === 'ARRAY_SUM') types.checkElements(array, 'number', 'an element for ARRAY_SUM');
    return operands;
  }

  /** The operands of a function or an aggregate. @param subject names it in errors */
  checkOperands(name: string, written: readonly Expression[], subject = name): readonly Expression[] {
    return written.map((operand, i) => {
      const families = SIGNATURES[name]?.operands.at(i);
      if (families === undefined) return operand;
      const checked = this.types.expect(operand, families, `${subject} takes`);
      // Such an operand counts characters, parts or digits.
      const isCount = i > 0 && families[0] === 'number';
      if (
        isCount &&
        (checked.kind === 'literal'
          ? !testConstants([checked], ([n]) => isNull(n) || Number.isInteger(n))
          : checked.type === 'decimal')
      )
        this.#fail(operand.at, `${subject} takes a whole number here`);
      return name === 'DURATION' ? this.types.toInterval(checked) : checked;
    });
  }

  /** A call, or its result if all operands are constants. */
  #fold(
    name: string,
    at: number,
    operands: readonly Expression[],
    type: ExpressionType | undefined,
  ): Expression {
    const call = withType({ kind: 'call', at, name, operands }, type);
    if (!operands.every((operand) => operand.kind === 'literal')) return call;
    const precision = findPrecision(operands);
    const result = deriveConstant(
      at,
      operands,
      (values, budget) => callFunction(FUNCTIONS[name], values, budget, precision),
      { budget: this.#budget },
    );
    return isNullLiteral(result) ? call : withType(result, type);
  }

  #canList(array: JsonText): boolean {
    this.#listedChars += array.text.length;
    if (this.#listedChars > LISTED_CHARS_MAX) return false;
    this.#listedElements += countElements(array);
    return this.#listedElements <= LISTED_ELEMENTS_MAX;
  }

  /** In SQL, a comparison with NULL is never true, and NULL in the list of NOT IN excludes every row. */
  #refuseNull(operand: Expression, reason = NULL_COMPARED): Expression {
    if (isNullLiteral(operand)) this.#refusals.push({ at: operand.at, reason });
    return operand;
  }
}

/** The first of these types whose values have several spellings, as the names of the functions for its arrays have it. */
function findSpelledType(types: readonly (ExpressionType | undefined)[]): string | undefined {
  return types
    .map(toFamily)
    .find((family) => family === 'time' || family === 'interval')
    ?.toUpperCase();
}

export function isConstant(expression: Expression, value: boolean): boolean {
  return expression.kind === 'literal' && literalType(expression) === 'boolean' && expression.value === value;
}
