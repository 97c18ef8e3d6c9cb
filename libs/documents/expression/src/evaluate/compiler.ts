import { type Collation, OrderedWriter, Tag } from '@holdfast/index';
import { AssertionError, decodeUtf8, equalBytes, keyText, utf8 } from '@holdfast/io';
import { isLookedUp } from '../program/expression-steps.ts';
import {
  type ComparisonOperator,
  type Expression,
  findCollation,
  findElementCollation,
  isUnchecked,
  withoutTimeCast,
} from '../program/expression.ts';
import { findPrecision, TYPED_VERSION } from '../program/meaning.ts';
import { type Literal, literalType } from '../program/placeholder.ts';
import { createCalculator, opposite } from '../value/arithmetic.ts';
import { toInstant } from '../value/time-functions.ts';
import { decodeValue, isArray, visitElements } from '../value/elements.ts';
import { FUNCTIONS } from '../value/functions.ts';
import { DigitsError } from '../value/precision.ts';
import { LikePattern, PATTERN_CHAR_STEPS } from '../value/like.ts';
import { callFunction } from '../value/scalar-function.ts';
import { collationSteps, stepsOfJson, stepsOfScan, TIME_STEPS, valueSteps } from '../value/steps.ts';
import {
  isNumeric,
  isNull,
  isSummable,
  toJsonText,
  toOrderedBytes,
  type Value,
  writeOrdered,
} from '../value/value.ts';
import { isOverlap, type Test, withChecks, type WrapPredicate } from './checked-condition.ts';
import { compareOrdered, compareValues, MIRRORED, not, type Truth } from './compare.ts';
import { fieldAgainstConstant, fieldIsNull } from './field-comparison.ts';
import { collectElements, hasElement } from './has-element.ts';
import { compileMember } from './member.ts';
import {
  notTimeError,
  digitsError,
  CALL_MISMATCHES,
  describeType,
  MismatchError,
  notNumberError,
  OPERAND_MISMATCHES,
  throughArrayError,
} from './mismatch-error.ts';
import type { FieldList, RowView } from './row-view.ts';

export type Evaluate = (view: RowView) => Value;
export type { Test };
/** Returns JSON text, or undefined for a missing value. */
export type Write = (view: RowView) => string | undefined;
/** Appends the value in its ordered form. */
export type Order = (view: RowView, writer: OrderedWriter) => void;

interface CompilerOptions {
  /** An operator or a function without a result throws a `MismatchError` instead of returning null, unless an operand is NULL. */
  readonly isStrict?: boolean;
  /**
   * Which stored values of the wrong type throw a `MismatchError`. With `query`, the default, those that are summed, or are compared
   * with a key or a time. With `change`, also a path through an array, and a value that makes a condition true by being unequal.
   */
  readonly checks?: 'none' | 'query' | 'change';
  /** Takes the place of the checks of conditions. */
  readonly wrap?: WrapPredicate;
}

/** Functions of numbers, through which a value can become part of a sum. */
const OF_NUMBERS: ReadonlySet<string> = new Set(['ABS', 'CEIL', 'FLOOR', 'ROUND']);
/** Expressions that pass on a value as it is. */
const COPIES: ReadonlySet<Expression['kind']> = new Set(['literal', 'path', 'member', 'variable']);
/** In the collation `time`, the tag of a value that is neither a time nor null. */
const NOT_A_TIME = Tag.null;
/** These read an undeclared number as milliseconds since 1970. In a field that is declared as a time, a number is no time. */
const TAKE_MILLISECONDS: ReadonlySet<string> = new Set(['DATE', 'DATE_PART', 'DATE_TRUNC', 'LOCAL_TIME']);
/** Steps to evaluate an operator or an operand for one element. Unlike for a row, nothing else hides their constant cost. */
const REPEATED_EXPRESSION_STEPS = 15;

/**
 * Compiles the expressions of one statement to functions over a {@link RowView} with the same fields. Every
 * function charges the budget of the view for the operands that it reads, and throws a `CostError` when that is spent.
 */
export class Compiler {
  readonly #fields: FieldList;
  readonly #isStrict: boolean;
  readonly #checks: NonNullable<CompilerOptions['checks']>;
  readonly #wrap: WrapPredicate | undefined;
  /** Where the expression stands that is being compiled. */
  #isInCondition = false;
  #isNegated = false;
  #isSummed = false;

  constructor(fields: FieldList, { isStrict = false, checks = 'query', wrap }: CompilerOptions = {}) {
    this.#fields = fields;
    this.#isStrict = isStrict;
    this.#checks = fields.version < TYPED_VERSION ? 'none' : checks;
    this.#wrap = wrap;
  }

  value(expression: Expression): Evaluate {
    this.#fields.expressions++;
    switch (expression.kind) {
      case 'literal': {
        const position = expression.placeholder?.position;
        if (position !== undefined) return (view) => view.parameters[position];
        const { value } = expression;
        return () => value;
      }
      case 'now':
        return (view) => view.nowMs;
      case 'column': {
        const { name } = expression;
        return (view) => view.column(name);
      }
      case 'slot': {
        const { slot } = expression;
        return (view) => view.slots[slot];
      }
      case 'path': {
        const field = this.#fields.readNumber(expression.path);
        const isChecked = this.#checks === 'change' && !this.#isInCondition;
        return (view) => {
          const start = view.start(field);
          if (start !== -1) return decodeValue(view.json, start, view.end(field), view.budget);
          const steps = isChecked ? view.findArray(expression.path) : undefined;
          if (steps === undefined) return undefined;
          throw throughArrayError(view.row.key, expression.path, steps);
        };
      }
      case 'variable': {
        const { variable } = expression;
        return (view) => view.variables[variable];
      }
      case 'member': {
        const [operand, follow] = [this.value(expression.operand), compileMember(expression.steps)];
        return (view) => follow(operand(view), view.budget);
      }
      case 'case':
        return this.#case(expression.operands, (result) => this.value(result), null);
      case 'negate': {
        const operand = this.#number(expression.operand);
        const precision = findPrecision([], this.#fields.version);
        const check = this.#checkOperands('-', [expression.operand]);
        return (view) => {
          const value = operand(view);
          return (
            opposite(value, view.budget, precision) ??
            check(view, [value]) ??
            this.#noResult(view, '-', [value])
          );
        };
      }
      case 'arithmetic':
        return this.#arithmetic(expression);
      case 'call':
        // A check must see every predicate, also one that is an operand.
        return this.#wrap && isOverlap(expression) ? this.test(expression) : this.#call(expression);
      case 'aggregate':
        // The planner has replaced aggregates by slots.
        throw new AssertionError('an aggregate is computed over groups');
      default:
        return this.test(expression);
    }
  }

  #call(expression: Expression & { readonly kind: 'call' }): Evaluate {
    const { name } = expression;
    const called = FUNCTIONS[name];
    const operands = expression.operands.map((operand) =>
      OF_NUMBERS.has(name) ? this.#number(operand) : this.value(operand),
    );
    if (name === 'COALESCE') return firstValue(operands, null);
    const precision = findPrecision(expression.operands, this.#fields.version);
    const check = this.#checkOperands(name, expression.operands);
    const takesMs = TAKE_MILLISECONDS.has(name) && this.#fields.version >= TYPED_VERSION;
    const timeAt = takesMs ? expression.operands.findIndex(({ type }) => type === 'time') : -1;
    return (view) => {
      const values = operands.map((operand) => operand(view));
      const isNumber = timeAt >= 0 && isNumeric(values[timeAt]);
      const result = isNumber ? null : callFunction(called, values, view.budget, precision);
      if (result === null) check(view, values);
      // The second operand of CAST is the name of the type.
      if (name === 'CAST')
        return result ?? this.#noResult(view, `CAST to ${values[1] as string}`, [values[0]]);
      return result ?? this.#noResult(view, called.isOperator ? called.usage : name, values);
    };
  }

  /**
   * As {@link value}, but null only if a literal or a field is null and has become the result. Any other NULL is the absence of a
   * result, and is returned as a missing value.
   */
  assigned(expression: Expression): Evaluate {
    if (expression.kind === 'case')
      return this.#case(expression.operands, (result) => this.assigned(result), undefined);
    if (expression.kind === 'call' && (expression.name === 'COALESCE' || FUNCTIONS[expression.name].embeds)) {
      this.#fields.expressions++;
      const { name } = expression;
      const operands = expression.operands.map((operand) => this.assigned(operand));
      if (name === 'COALESCE') return firstValue(operands, undefined);
      return (view) => {
        const values = operands.map((operand) => operand(view));
        if (values.includes(undefined)) return undefined;
        return (
          callFunction(FUNCTIONS[name], values, view.budget) ??
          this.#noResult(view, name, values) ??
          undefined
        );
      };
    }
    const evaluate = this.value(expression);
    const isCopy =
      COPIES.has(expression.kind) || (expression.kind === 'column' && expression.name === '_expires_at');
    return isCopy ? evaluate : (view) => evaluate(view) ?? undefined;
  }

  /** Compiles what runs once for each element of an array. @returns also its steps for each element, besides those for values */
  repeated<T>(compile: () => T): readonly [compiled: T, steps: number] {
    const before = this.#fields.expressions;
    const compiled = compile();
    return [compiled, REPEATED_EXPRESSION_STEPS * (this.#fields.expressions - before)];
  }

  /** As {@link value}, for a caller that reads all of the value: to compare, sort or group it. */
  operand(expression: Expression, collation: Collation = findCollation(expression)): Evaluate {
    const evaluate = this.value(expression);
    return (view) => {
      const value = evaluate(view);
      view.budget.charge(valueSteps(value) + collationSteps(collation));
      return value;
    };
  }

  /** As {@link operand}, for that of SUM or AVG. A value other than a number must not drop out of the sum, nor make its term NULL. */
  summed(expression: Expression): Evaluate {
    this.#isSummed = true;
    const evaluate = this.value(expression);
    this.#isSummed = false;
    return (view) => {
      const value = evaluate(view);
      view.budget.charge(valueSteps(value));
      return checkNumber(view, expression, value);
    };
  }

  /** As {@link operand}, for that of MIN or MAX. A value that is no time must not be ranked among times. */
  ranked(expression: Expression): Evaluate {
    const evaluate = this.operand(expression);
    if (!this.#checksTime(expression)) return evaluate;
    return (view) => {
      const value = evaluate(view);
      if (isNull(value) || toInstant(value) !== undefined) return value;
      throw notTimeError({ key: view.row.key, operand: expression, value }, 'is sorted as a time');
    };
  }

  /** As {@link ordered}, for an item of ORDER BY, with the check of {@link ranked}. */
  sorted(expression: Expression): Order {
    const write = this.ordered(expression);
    if (!this.#checksTime(expression)) return write;
    const check = this.ranked(expression);
    return (view, writer) => {
      const at = writer.length;
      write(view, writer);
      if (writer.view()[at] === NOT_A_TIME) check(view);
    };
  }

  #checksTime(expression: Expression): boolean {
    return this.#checks !== 'none' && expression.type === 'time' && isUnchecked(expression);
  }

  /** The operand of an operation on numbers. */
  #number(expression: Expression): Evaluate {
    const evaluate = this.value(expression);
    if (!this.#isSummed || this.#isInCondition) return evaluate;
    return (view) => checkNumber(view, expression, evaluate(view));
  }

  /** For an operation that has no result, with the values of its operands. The function throws `MismatchError`. */
  #checkOperands(
    name: string,
    operands: readonly Expression[],
  ): (view: RowView, values: readonly Value[]) => null {
    const findMismatch =
      CALL_MISMATCHES.get(name) ?? (this.#isStrict ? undefined : OPERAND_MISMATCHES.get(name));
    if (findMismatch === undefined || this.#checks === 'none') return () => null;
    const isInCondition = this.#isInCondition;
    return (view, values) => {
      if (values.some(isNull)) return null;
      const found = values.map((value, i) => ({ key: view.row.key, operand: operands[i], value }));
      const mismatch = findMismatch(found, view.budget);
      if (mismatch === undefined) return null;
      if (!isInCondition) throw mismatch;
      view.hasMismatch = true;
      return null;
    };
  }

  test(expression: Expression): Test {
    const isOutermost = !this.#isInCondition;
    this.#isInCondition = true;
    const test = this.#test(expression);
    this.#isInCondition = !isOutermost;
    if (this.#wrap !== undefined) {
      const { kind } = expression;
      return kind === 'and' || kind === 'or' || kind === 'not'
        ? test
        : this.#wrap(expression, test, this.#isNegated);
    }
    const [fields, checks] = [this.#fields, this.#checks];
    if (!isOutermost || checks === 'none') return test;
    return withChecks(expression, test, {
      isChange: checks === 'change',
      fields,
      createCompiler: (isChange, wrap) =>
        new Compiler(fields, { checks: isChange ? 'change' : 'query', wrap }),
    });
  }

  #test(expression: Expression): Test {
    this.#fields.expressions++;
    switch (expression.kind) {
      case 'and':
        return conjunction(expression.operands.map((operand) => this.test(operand)));
      case 'or': {
        const negations = expression.operands.map((operand) => {
          const test = this.test(operand);
          return (view: RowView): Truth => not(test(view));
        });
        const none = conjunction(negations);
        return (view) => not(none(view));
      }
      case 'not': {
        this.#isNegated = !this.#isNegated;
        const operand = this.test(expression.operand);
        this.#isNegated = !this.#isNegated;
        return (view) => not(operand(view));
      }
      case 'isNull': {
        const { missing } = expression;
        if (expression.operand.kind === 'path') {
          return fieldIsNull(this.#fields.readNumber(expression.operand.path), missing);
        }
        const operand = this.value(expression.operand);
        return (view) => {
          const value = operand(view);
          return value === undefined || (value === null && !missing);
        };
      }
      case 'comparison':
        return this.#comparison(expression.operator, expression.left, expression.right);
      case 'in':
        return this.#in(expression.operand, expression.items);
      case 'element':
        return findElementCollation(expression) === 'time'
          ? this.#hasTime(expression.operand, expression.array)
          : this.#element(expression.operand, expression.array);
      case 'quantifier':
        return this.#quantifier(expression);
      case 'like':
        return this.#like(expression.operand, expression.pattern, expression.escape);
      default: {
        const evaluate =
          this.#wrap && isOverlap(expression) ? this.#call(expression) : this.value(expression);
        return (view) => {
          const value = evaluate(view);
          // Any other value is unknown, so NOT does not match it either.
          return typeof value === 'boolean' ? value : this.#noResult(view, 'a condition', [value]);
        };
      }
    }
  }

  /** A field is returned as it was written, with all digits. */
  json(expression: Expression): Write {
    if (expression.kind !== 'path') return toWrite(this.value(expression));
    const field = this.#fields.readNumber(expression.path);
    return (view) => {
      const start = view.start(field);
      if (start === -1) return undefined;
      view.budget.charge((view.end(field) - start) >>> 1);
      return decodeUtf8(view.json.subarray(start, view.end(field)));
    };
  }

  ordered(given: Expression, collation: Collation = findCollation(given)): Order {
    const expression = collation === 'time' ? withoutTimeCast(given) : given;
    if (expression.kind !== 'path') {
      const evaluate = this.operand(expression, collation);
      return (view, writer) => writeOrdered(writer, evaluate(view), collation);
    }
    const field = this.#fields.readNumber(expression.path);
    return (view, writer) => {
      const start = view.start(field);
      if (start === -1) {
        writer.missing();
        return;
      }
      view.budget.charge(stepsOfJson(view.json, start, view.end(field)) + collationSteps(collation));
      writer.value(view.json, start, false, view.end(field), collation);
    };
  }

  /** @param otherwise the result when no condition is true, without ELSE */
  #case(
    operands: readonly Expression[],
    compile: (result: Expression) => Evaluate,
    otherwise: Value,
  ): Evaluate {
    const branches: (readonly [Test, Evaluate])[] = [];
    for (let i = 0; i + 1 < operands.length; i += 2)
      branches.push([this.test(operands[i]), compile(operands[i + 1])]);
    const last = operands.length % 2 === 1 ? compile(operands[operands.length - 1]) : () => otherwise;
    return (view) => {
      for (const [test, result] of branches) if (test(view) === true) return result(view);
      return last(view);
    };
  }

  /** Like an OR, or an AND, of the condition for all elements. Without an array, the result is unknown. */
  #quantifier({ isEvery, variable, array, condition }: Expression & { readonly kind: 'quantifier' }): Test {
    const list = this.value(array);
    const [test, steps] = this.repeated(() => this.test(condition));
    return (view) => {
      const elements = list(view);
      if (!isArray(elements)) return this.#noResult(view, isEvery ? 'EVERY' : 'ANY', [elements]);
      // `x > ALL(…)`, and the names of columns, put one quantifier into another that has the same number.
      const outer = view.variables[variable];
      let result: Truth = isEvery;
      visitElements(elements, view.budget, (element) => {
        view.budget.charge(steps);
        view.variables[variable] = element;
        const truth = test(view);
        if (truth !== isEvery) result = truth;
        return truth !== !isEvery;
      });
      view.variables[variable] = outer;
      return result;
    };
  }

  #arithmetic(sides: Expression & { readonly kind: 'arithmetic' }): Evaluate {
    const { operator } = sides;
    const [left, right] = [sides.left, sides.right].map((side) =>
      operator === '||' ? this.value(side) : this.#number(side),
    );
    const calculate = createCalculator(
      operator,
      findPrecision([sides.left, sides.right], this.#fields.version),
    );
    const check = this.#checkOperands(operator, [sides.left, sides.right]);
    return (view) => {
      const [a, b] = [left(view), right(view)];
      try {
        return calculate(a, b, view.budget) ?? check(view, [a, b]) ?? this.#noResult(view, operator, [a, b]);
      } catch (error) {
        if (!(error instanceof DigitsError) || this.#checks === 'none') throw error;
        throw digitsError({ key: view.row.key, operand: sides }, error);
      }
    };
  }

  /** @throws MismatchError */
  #noResult(view: RowView, operation: string, operands: readonly Value[]): null {
    if (!this.#isStrict || operands.some(isNull)) return null;
    const reason = `${operation} has no result for ${operands.map(describe).join(' and ')}`;
    throw new MismatchError(view.row.key, undefined, () => reason);
  }

  /** The ordered form of a time, which is valid until the next row. */
  #time(expression: Expression): (view: RowView) => Uint8Array {
    if (expression.kind === 'literal') {
      return specialize([expression], ([value]) => {
        const constant = toOrderedBytes(value, 'time');
        return () => constant;
      });
    }
    const [write, writer] = [this.ordered(expression, 'time'), newWriter()];
    return (view) => {
      writer.clear();
      write(view, writer);
      const ordered = writer.view();
      if (ordered[0] === NOT_A_TIME) view.hasMismatch = true;
      return ordered;
    };
  }

  #hasTime(operand: Expression, array: Expression): Test {
    const [time, list] = [this.#time(operand), this.value(array)];
    return (view) => {
      const [wanted, elements] = [time(view), list(view)];
      if (wanted[0] <= Tag.null || !isArray(elements)) return null;
      let isFound = false;
      visitElements(elements, view.budget, (element) => {
        view.budget.charge(TIME_STEPS + stepsOfScan(element));
        isFound = equalBytes(wanted, toOrderedBytes(element, 'time'));
        return !isFound;
      });
      return isFound;
    };
  }

  #comparison(operator: ComparisonOperator, left: Expression, right: Expression): Test {
    if (findCollation(left, right) === 'time') {
      const [first, second] = [this.#time(left), this.#time(right)];
      return (view) => compareOrdered(operator, first(view), second(view));
    }
    if (right.kind === 'literal' && left.kind === 'path') {
      const field = this.#fields.readNumber(left.path);
      return specialize([right], ([value]) => fieldAgainstConstant(field, operator, value));
    }
    if (left.kind === 'literal' && right.kind === 'path') {
      const field = this.#fields.readNumber(right.path);
      return specialize([left], ([value]) => fieldAgainstConstant(field, MIRRORED[operator], value));
    }
    const [valueLeft, valueRight] = [this.operand(left), this.operand(right)];
    return (view) => compareValues(operator, valueLeft(view), valueRight(view));
  }

  #in(operand: Expression, items: readonly Expression[]): Test {
    if (isLookedUp(items)) {
      return this.#isAmong(
        operand,
        items.filter((item) => item.kind === 'literal'),
        findCollation(operand, items[0]),
      );
    }
    const tests = items.map((item) => this.#comparison('=', operand, item));
    const none = conjunction(tests.map((test) => (view: RowView) => not(test(view))));
    return (view) => not(none(view));
  }

  /** One hash lookup instead of a comparison with each constant. */
  #isAmong(operand: Expression, constants: readonly Literal[], collation: Collation): Test {
    const write = this.ordered(operand, collation);
    const writer = newWriter();
    return specialize(constants, (values) => {
      const known = new Set(values.map((value) => keyText(toOrderedBytes(value, collation))));
      return (view) => {
        writer.clear();
        write(view, writer);
        const ordered = writer.view();
        if (ordered[0] > Tag.null) return known.has(keyText(ordered));
        if (collation === 'time' && ordered[0] === NOT_A_TIME) view.hasMismatch = true;
        return null;
      };
    });
  }

  #element(operand: Expression, array: Expression): Test {
    const [evaluate, list] = [this.operand(operand), this.value(array)];
    const item = newWriter();
    // Earlier versions charge a scan for each row, and replicas have to agree on charges.
    if (array.kind === 'literal' && this.#fields.version >= TYPED_VERSION) {
      return specialize([array], ([elements]) => {
        let known: ReadonlySet<string> | undefined;
        return (view) => {
          const value = evaluate(view);
          if (isNull(value) || !isArray(elements)) return null;
          known ??= collectElements(utf8(elements.text), item);
          return known.has(keyText(toOrderedBytes(value, 'binary')));
        };
      });
    }
    return (view) => {
      const [value, elements] = [evaluate(view), list(view)];
      // Without an array the result is unknown, so NOT IN does not match either.
      if (isNull(value) || !isArray(elements)) return null;
      view.budget.charge(stepsOfScan(elements));
      return hasElement(utf8(elements.text), value, item, view.budget);
    };
  }

  #like(operand: Expression, pattern: Expression, escape: string): Test {
    const evaluate = this.value(operand);
    const matches = (view: RowView, like: LikePattern): Truth => {
      const text = evaluate(view);
      return typeof text === 'string'
        ? like.matches(text, view.budget)
        : this.#noResult(view, 'LIKE', [text]);
    };
    if (pattern.kind === 'literal' && literalType(pattern) === 'string') {
      return specialize([pattern], ([text]) => {
        const like = new LikePattern(text as string, escape);
        return (view) => matches(view, like);
      });
    }
    const evaluatePattern = this.value(pattern);
    return (view) => {
      const written = evaluatePattern(view);
      if (typeof written !== 'string') return this.#noResult(view, 'LIKE', [written]);
      view.budget.charge(PATTERN_CHAR_STEPS * written.length);
      return matches(view, new LikePattern(written, escape));
    };
  }
}

/** Builds a function for the values of constants. With placeholders, it is built again whenever the view has those of another call. */
function specialize<T>(
  constants: readonly Literal[],
  build: (values: readonly Value[]) => (view: RowView) => T,
): (view: RowView) => T {
  const positions = constants.map(({ placeholder }) => placeholder?.position);
  const buildFor = (parameters: readonly Value[]): ((view: RowView) => T) =>
    build(
      positions.map((position, i) => (position === undefined ? constants[i].value : parameters[position])),
    );
  if (positions.every((position) => position === undefined)) return buildFor([]);
  let last: { readonly parameters: readonly Value[]; readonly evaluate: (view: RowView) => T } | undefined;
  return (view) => {
    const { parameters } = view;
    if (last?.parameters !== parameters) last = { parameters, evaluate: buildFor(parameters) };
    return last.evaluate(view);
  };
}

export function toWrite(evaluate: Evaluate): Write {
  return (view) => {
    const value = evaluate(view);
    view.budget.charge(stepsOfScan(value));
    return toJsonText(value);
  };
}

/** COALESCE does not evaluate the operands after the first value. @param missing the result when all operands are missing */
function firstValue(operands: readonly Evaluate[], missing: null | undefined): Evaluate {
  return (view) => {
    let result = missing;
    for (const operand of operands) {
      const value = operand(view);
      if (!isNull(value)) return value;
      if (value === null) result = null;
    }
    return result;
  };
}

/** Names only the type, and zero: a caller who may change a row need not have the right to read it. */
function describe(value: Value): string {
  return value === 0 ? 'zero' : describeType(value);
}

/** @throws MismatchError */
function checkNumber(view: RowView, operand: Expression, value: Value): Value {
  if (isSummable(value)) return value;
  throw notNumberError({ key: view.row.key, operand, value });
}

function newWriter(): OrderedWriter {
  return new OrderedWriter(Number.POSITIVE_INFINITY);
}

/** False if any test is false, else unknown if any is unknown. */
function conjunction(tests: readonly Test[]): Test {
  return (view) => {
    let result: Truth = true;
    for (const test of tests) {
      const truth = test(view);
      if (truth === false) return false;
      if (truth === null) result = null;
    }
    return result;
  };
}
