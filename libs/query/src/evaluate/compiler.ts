import { AssertionError, decodeUtf8, keyText, utf8 } from '@holdfast/io';
import { OrderedWriter, Tag } from '@holdfast/index';
import type { ArithmeticOperator, ComparisonOperator, Expression } from '../language/ast.ts';
import { isLookedUp } from '../plan/statement-steps.ts';
import { createCalculator, opposite } from '../value/arithmetic.ts';
import { Decimal } from '../value/decimal.ts';
import { callFunction, FUNCTIONS } from '../value/functions.ts';
import { LikePattern, PATTERN_CHAR_STEPS } from '../value/like.ts';
import { valueSteps, stepsOfJson, stepsOfScan } from '../value/steps.ts';
import {
  isNull,
  toJsonText,
  JsonText,
  toOrderedBytes,
  readValue,
  typeName,
  type Value,
  writeOrdered,
} from '../value/value.ts';
import { compareValues, MIRRORED, not, type Truth } from './compare.ts';
import { fieldAgainstConstant, fieldIsNull } from './field-comparison.ts';
import { hasElement } from './has-element.ts';
import type { FieldList, RowView } from './row-view.ts';

export type Evaluate = (view: RowView) => Value;
export type Test = (view: RowView) => Truth;
/** Returns JSON text, or undefined for a missing value. */
export type Write = (view: RowView) => string | undefined;
/** Appends the value in its ordered form. */
export type Order = (view: RowView, writer: OrderedWriter) => void;

/** An operator or a function has no result for its operands, although none of them is NULL. */
export class OperandError extends Error {
  override readonly name = 'OperandError';
}

/**
 * Compiles the expressions of one statement to functions over a {@link RowView} with the same fields. Every
 * function charges the budget of the view for the operands that it reads, and throws a `CostError` when that is spent.
 */
export class Compiler {
  readonly #fields: FieldList;
  readonly #isStrict: boolean;

  /** @param isStrict an operator or a function without a result throws an {@link OperandError} instead of returning null */
  constructor(fields: FieldList, { isStrict = false } = {}) {
    this.#fields = fields;
    this.#isStrict = isStrict;
  }

  value(expression: Expression): Evaluate {
    this.#fields.expressions++;
    switch (expression.kind) {
      case 'literal': {
        const { value } = expression;
        return () => value;
      }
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
        return (view) => {
          const start = view.start(field);
          if (start === -1) return undefined;
          const end = view.end(field);
          view.budget.charge((end - start) >>> 1);
          const value = readValue(view.json, start, end);
          if (value instanceof Decimal) view.budget.charge(valueSteps(value));
          // Escapes and characters of several bytes take longer to decode.
          else if (typeof value === 'string') view.budget.charge(end - start - value.length);
          return value;
        };
      }
      case 'negate': {
        const operand = this.value(expression.operand);
        return (view) => {
          const value = operand(view);
          return opposite(value, view.budget) ?? this.#noResult('-', [value]);
        };
      }
      case 'arithmetic':
        return this.#arithmetic(
          expression.operator,
          this.value(expression.left),
          this.value(expression.right),
        );
      case 'call': {
        const { name } = expression;
        const called = FUNCTIONS[name];
        const operands = expression.operands.map((operand) => this.value(operand));
        if (name === 'COALESCE') return firstValue(operands);
        return (view) => {
          const values = operands.map((operand) => operand(view));
          return callFunction(called, values, view.budget) ?? this.#noResult(name, values);
        };
      }
      case 'aggregate':
        // The planner has replaced aggregates by slots.
        throw new AssertionError('an aggregate is computed over groups');
      default:
        return this.test(expression);
    }
  }

  /** As {@link value}, for a caller that reads all of the value: to compare, sort or group it. */
  operand(expression: Expression): Evaluate {
    const evaluate = this.value(expression);
    return (view) => {
      const value = evaluate(view);
      view.budget.charge(valueSteps(value));
      return value;
    };
  }

  test(expression: Expression): Test {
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
        const operand = this.test(expression.operand);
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
        return this.#element(expression.operand, expression.array);
      case 'like':
        return this.#like(expression.operand, expression.pattern, expression.escape);
      default: {
        const evaluate = this.value(expression);
        return (view) => {
          const value = evaluate(view);
          // Any other value is unknown, so NOT does not match it either.
          return typeof value === 'boolean' ? value : this.#noResult('a condition', [value]);
        };
      }
    }
  }

  /** A field is returned as it was written, with all digits. */
  json(expression: Expression): Write {
    if (expression.kind !== 'path') {
      const evaluate = this.value(expression);
      return (view) => {
        const value = evaluate(view);
        view.budget.charge(stepsOfScan(value));
        return toJsonText(value);
      };
    }
    const field = this.#fields.readNumber(expression.path);
    return (view) => {
      const start = view.start(field);
      if (start === -1) return undefined;
      view.budget.charge((view.end(field) - start) >>> 1);
      return decodeUtf8(view.json.subarray(start, view.end(field)));
    };
  }

  ordered(expression: Expression): Order {
    if (expression.kind !== 'path') {
      const evaluate = this.operand(expression);
      return (view, writer) => writeOrdered(writer, evaluate(view));
    }
    const field = this.#fields.readNumber(expression.path);
    return (view, writer) => {
      const start = view.start(field);
      if (start === -1) {
        writer.missing();
        return;
      }
      view.budget.charge(stepsOfJson(view.json, start, view.end(field)));
      writer.value(view.json, start, false, view.end(field));
    };
  }

  #arithmetic(operator: ArithmeticOperator, left: Evaluate, right: Evaluate): Evaluate {
    const calculate = createCalculator(operator);
    return (view) => {
      const [a, b] = [left(view), right(view)];
      return calculate(a, b, view.budget) ?? this.#noResult(operator, [a, b]);
    };
  }

  /** @throws OperandError */
  #noResult(operation: string, operands: readonly Value[]): null {
    if (!this.#isStrict || operands.some(isNull)) return null;
    throw new OperandError(`${operation} has no result for ${operands.map(describe).join(' and ')}`);
  }

  #comparison(operator: ComparisonOperator, left: Expression, right: Expression): Test {
    if (right.kind === 'literal' && left.kind === 'path') {
      return fieldAgainstConstant(this.#fields.readNumber(left.path), operator, right.value);
    }
    if (left.kind === 'literal' && right.kind === 'path') {
      return fieldAgainstConstant(this.#fields.readNumber(right.path), MIRRORED[operator], left.value);
    }
    const [valueLeft, valueRight] = [this.operand(left), this.operand(right)];
    return (view) => compareValues(operator, valueLeft(view), valueRight(view));
  }

  #in(operand: Expression, items: readonly Expression[]): Test {
    if (isLookedUp(items)) {
      return this.#isAmong(
        operand,
        items.flatMap((item) => (item.kind === 'literal' ? [item.value] : [])),
      );
    }
    const tests = items.map((item) => this.#comparison('=', operand, item));
    const none = conjunction(tests.map((test) => (view: RowView) => not(test(view))));
    return (view) => not(none(view));
  }

  /** One hash lookup instead of a comparison with each constant. */
  #isAmong(operand: Expression, constants: readonly Value[]): Test {
    const known = new Set(constants.map((constant) => keyText(toOrderedBytes(constant))));
    const write = this.ordered(operand);
    const writer = newWriter();
    return (view) => {
      writer.clear();
      write(view, writer);
      const ordered = writer.view();
      return ordered[0] <= Tag.null ? null : known.has(keyText(ordered));
    };
  }

  #element(operand: Expression, array: Expression): Test {
    const [evaluate, list] = [this.operand(operand), this.value(array)];
    const item = newWriter();
    return (view) => {
      const [value, elements] = [evaluate(view), list(view)];
      // Without an array the result is unknown, so NOT IN does not match either.
      if (isNull(value) || !(elements instanceof JsonText) || typeName(elements) !== 'array') return null;
      view.budget.charge(stepsOfScan(elements));
      return hasElement(utf8(elements.text), value, item, view.budget);
    };
  }

  #like(operand: Expression, pattern: Expression, escape: string): Test {
    const evaluate = this.value(operand);
    const matches = (view: RowView, like: LikePattern): Truth => {
      const text = evaluate(view);
      return typeof text === 'string' ? like.matches(text, view.budget) : this.#noResult('LIKE', [text]);
    };
    if (pattern.kind === 'literal' && typeof pattern.value === 'string') {
      const like = new LikePattern(pattern.value, escape);
      return (view) => matches(view, like);
    }
    const evaluatePattern = this.value(pattern);
    return (view) => {
      const written = evaluatePattern(view);
      if (typeof written !== 'string') return this.#noResult('LIKE', [written]);
      view.budget.charge(PATTERN_CHAR_STEPS * written.length);
      return matches(view, new LikePattern(written, escape));
    };
  }
}

/** COALESCE does not evaluate the operands after the first value. */
function firstValue(operands: readonly Evaluate[]): Evaluate {
  return (view) => {
    for (const operand of operands) {
      const value = operand(view);
      if (!isNull(value)) return value;
    }
    return null;
  };
}

/** Names only the type, and zero: a caller who may change a row need not have the right to read it. */
function describe(value: Value): string {
  if (value === 0) return 'zero';
  const type = typeName(value);
  return `${type === 'array' || type === 'object' ? 'an' : 'a'} ${type}`;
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
